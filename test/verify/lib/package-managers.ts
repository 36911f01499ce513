// The newest release of each package manager, and a new project for it.
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { npmPackages } from '../../../scripts/clients/lib/node-programs.ts'

const MANAGERS = {
  npm: { name: 'npm', version: '12.2.3', script: 'bin/npm-cli.js', add: ['install', '--no-audit', '--no-fund'] },
  pnpm: { name: 'pnpm', version: '12.32.0', script: 'bin/pnpm.mjs', add: ['add'] },
  yarn1: { name: 'yarn', version: '1.22.22', script: 'bin/yarn.js', add: ['add', '--non-interactive'] },
  yarn4: { name: '@yarnpkg/cli-dist', version: '4.19.0', script: 'bin/yarn.js', add: ['add'] },
}
/** npm counts `prepare` too, in a package that comes from a file or from git. */
const INSTALL_SCRIPTS = ['preinstall', 'install', 'postinstall']

export type Manager = keyof typeof MANAGERS

/** Returns the script that Node runs for it. */
export function managerScript(manager: Manager): string {
  const { name, version, script } = MANAGERS[manager]
  return join(npmPackages(`${manager}-${version}`, { [name]: version }), 'node_modules', name, script)
}

/** Returns the command that adds the packages which follow it. */
export function addCommand(manager: Manager, node = process.execPath): string[] {
  return [node, managerScript(manager), ...MANAGERS[manager].add]
}

export function newProject(directory: string, name: string): string {
  const project = join(directory, name)
  mkdirSync(project)
  writeFileSync(join(project, 'package.json'), '{ "name": "project", "private": true }\n')
  return project
}

/** Returns the manifests and gyp files below `node_modules` that a package manager would run a script for. */
export function installScriptsIn(project: string): string[] {
  const modules = join(project, 'node_modules')
  return readdirSync(modules, { recursive: true, encoding: 'utf8' }).filter((path) => {
    const [, file] = /(?:^|node_modules\/)(?:@[^/]+\/)?[^/]+\/(package\.json|binding\.gyp)$/.exec(path) ?? []
    if (file !== 'package.json') return file !== undefined
    const { name, scripts = {} } = JSON.parse(readFileSync(join(modules, path), 'utf8'))
    return [...INSTALL_SCRIPTS, ...(/^millrace/.test(name) ? ['prepare'] : [])].some((each) => each in scripts)
  })
}
