// Installs Python packages for the clients' programs, from PyPI or from Debian.

import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { cached, install } from '../../../test/kit/cache.ts'
import type { Program } from './client.ts'

/** Returns the interpreter of a virtual environment with exactly these versions. */
export function virtualPython(name: string, packages: Record<string, string>): string {
  const folder = cached(name, (empty) => {
    install(['python3', '-m', 'venv', empty])
    const wanted = Object.entries(packages).map(([each, version]) => `${each}==${version}`)
    install([join(empty, 'bin/python'), '-m', 'pip', 'install', '--quiet', ...wanted])
  })
  return join(folder, 'bin/python')
}

/**
 * Unpacks Debian packages without installing them. Returns the folders of their Python modules and shared libraries.
 */
export function debianModules(name: string, packages: readonly string[]) {
  const folder = cached(name, (empty) => {
    install(['apt-get', 'download', ...packages], { cwd: empty })
    install(['sh', '-c', 'for each in *.deb; do dpkg -x "$each" . && rm "$each"; done'], { cwd: empty })
  })
  return { modules: join(folder, 'usr/lib/python3/dist-packages'), libraries: join(folder, 'usr/lib/x86_64-linux-gnu') }
}

/** The program finds protocol.py through its environment. */
export function pythonProgram(
  python: string,
  program: URL,
  { modules = [], libraries }: { modules?: string[]; libraries?: string } = {},
): Program {
  const shared = fileURLToPath(new URL('.', import.meta.url))
  const env: Record<string, string> = { PYTHONPATH: [shared, ...modules].join(':'), PYTHONDONTWRITEBYTECODE: '1' }
  if (libraries !== undefined) env.LD_LIBRARY_PATH = libraries
  return { command: [python, fileURLToPath(program)], env }
}
