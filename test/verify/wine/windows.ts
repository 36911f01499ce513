// A likeness of Windows: Node's own build for it, under Wine, in a prefix of its own. Commands are typed into Wine's
// cmd.
import { execFileSync, spawnSync } from 'node:child_process'
import { copyFileSync, cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { nodeProgram } from '../../../scripts/clients/lib/node-programs.ts'
import { cached, install } from '../../kit/cache.ts'
import { NodeProcess } from '../../kit/node-process.ts'
import { type Environment, runToEnd } from '../../kit/run.ts'
import { until } from '../../kit/until.ts'
import { managerScript } from '../lib/package-managers.ts'

const NODE_VERSION = '26.15.0'
export const LINKER = 'x86_64-w64-mingw32-ld'
const ASSEMBLER = 'x86_64-w64-mingw32-as'
const OUTPUT_CHARACTERS_SHOWN = 4000
const START_TIMEOUT_MS = 120_000
/** These settings lead npm to the registry of this machine, and to what it has fetched already. */
const NPM_PATHS = ['cache', 'cafile']

/** Wine shows the root of Linux as the drive Z. */
function windowsPath(path: string): string {
  return `Z:${path.replaceAll('/', '\\')}`
}

/** Returns a folder like that of Node's installer: the program, npm, and npm's batch files. */
function installNode(): string {
  return cached(`node-${NODE_VERSION}-windows`, (empty) => {
    writeFileSync(join(empty, 'node.exe'), withoutPlaceholders(`${nodeProgram(NODE_VERSION, 'win-x64')}.exe`))
    const npm = join(empty, 'node_modules/npm')
    cpSync(join(managerScript('npm'), '../..'), npm, { recursive: true })
    for (const name of ['npm.cmd', 'npx.cmd']) copyFileSync(join(npm, 'bin', name), join(empty, name))
    simplifyShims(join(npm, 'node_modules/bin-links/node_modules/cmd-shim/lib/index.js'))
  })
}

/**
 * V8 reserves memory with the placeholders of VirtualAlloc2, and ends at once because Wine 8 has that function without
 * them. With one letter of the name changed it does not find the function, and takes its way for an older Windows.
 */
function withoutPlaceholders(program: string): Buffer {
  const bytes = readFileSync(program)
  const at = bytes.indexOf('VirtualAlloc2\0')
  if (at < 0) throw new Error(`${program} has changed`)
  bytes.write('VirtualAllocX', at)
  return bytes
}

/**
 * The batch files that npm writes for commands jump to a missing label, to spare a question after Ctrl-C. At that jump
 * the cmd of Wine 8 ends the file with the code 0, before it has started the command.
 */
function simplifyShims(generator: string): void {
  const jump = 'goto #_undefined_# 2>NUL || title %COMSPEC% & '
  const text = readFileSync(generator, 'utf8')
  if (!text.includes(jump)) throw new Error(`${generator} has changed`)
  writeFileSync(generator, text.replace(jump, ''))
}

/**
 * Programs in Rust and Go, such as the compiler, the bundler and the linter, take their random bytes from a library
 * that Wine 8 lacks. This one has no code, and forwards the call to an older function with the same parameters.
 */
function buildRandomLibrary(): string {
  const cwd = cached('wine-bcryptprimitives', (cwd) => {
    writeFileSync(join(cwd, 'exports.def'), 'EXPORTS\nProcessPrng = advapi32.SystemFunction036\n')
    install([ASSEMBLER, '-o', 'empty.o', '/dev/null'], { cwd })
    install([LINKER, '--shared', '--entry', '0', '-o', 'bcryptprimitives.dll', 'exports.def', 'empty.o'], { cwd })
  })
  return join(cwd, 'bcryptprimitives.dll')
}

function npmEnvironment(): Environment {
  const settingOf = (name: string) => execFileSync('npm', ['config', 'get', name], { encoding: 'utf8' }).trim()
  const paths = NPM_PATHS.map((name) => [`npm_config_${name}`, settingOf(name)] as const)
  return {
    ...Object.fromEntries(paths.flatMap(([name, path]) => (path === 'null' ? [] : [[name, windowsPath(path)]]))),
    npm_config_registry: settingOf('registry'),
    npm_config_prefer_offline: 'true',
    npm_config_audit: 'false',
    npm_config_update_notifier: 'false',
    // With this setting npx fails rather than download a package named millrace.
    npm_config_yes: 'false',
  }
}

export class Windows {
  /** The folder of the drive C. A program that works there finds no /proc and no /dev, which Z would show it. */
  readonly drive: string
  readonly #directory: string
  readonly #environment: Environment
  #count = 0

  /** The directory gets the prefix and the output of each command. All programs end with this process. */
  static async start(directory: string): Promise<Windows> {
    const windows = new Windows(directory)
    const env = windows.#environment
    process.once('exit', () => windows.end())
    await runToEnd(['winecfg', '-v', 'win10'], { env })
    copyFileSync(buildRandomLibrary(), join(windows.drive, 'windows/system32/bcryptprimitives.dll'))
    return windows
  }

  private constructor(directory: string) {
    mkdirSync(directory)
    this.#directory = directory
    this.drive = join(directory, 'prefix/drive_c')
    // npm hands its settings to this script, and their paths mean nothing on Windows. Node would read the authorities
    // at each start, and the tests under Wine must not report to the runner of this script.
    const inherited = Object.keys(process.env).filter((name) => /^npm_|^NODE(_EXTRA_CA_CERTS)?$|^TEST_/.test(name))
    const npm = npmEnvironment()
    for (const name of inherited) delete process.env[name]
    this.#environment = {
      ...npm,
      WINEPREFIX: join(directory, 'prefix'),
      WINEPATH: windowsPath(installNode()),
      WINEDEBUG: '-all',
      // Otherwise Wine offers to download .NET and a browser.
      WINEDLLOVERRIDES: 'mscoree=;mshtml=',
      NODE_OPTIONS: `--import=${new URL('no-keep-alive.mjs', import.meta.url).href.replace('file://', 'file:///Z:')}`,
      NO_COLOR: '1',
    }
  }

  /** Starts the lines as a batch file. Node cannot write to a pipe of Linux there, so all output is its `log`. */
  launch(cwd: string, lines: readonly string[]): NodeProcess {
    const name = join(this.#directory, `${++this.#count}`)
    writeFileSync(`${name}.cmd`, ['@echo off', ...lines, ''].join('\r\n'))
    const command = ['sh', '-c', 'exec wine cmd /c "$0" >&2', windowsPath(`${name}.cmd`)]
    return new NodeProcess(command, { cwd, environment: this.#environment, stderrPath: `${name}.log` })
  }

  /** Resolves when the output matches. */
  async serve(cwd: string, lines: readonly string[], ready: RegExp): Promise<NodeProcess> {
    const server = this.launch(cwd, lines)
    await until(() => ready.test(server.log) || !server.isRunning, START_TIMEOUT_MS)
    if (!server.isRunning) throw failureOf(lines, server.log)
    return server
  }

  /** Resolves to the output, and rejects unless the last line exits with 0. */
  async type(cwd: string, lines: readonly string[]): Promise<string> {
    const program = this.launch(cwd, lines)
    if ((await program.exited) !== 0) throw failureOf(lines, program.log)
    return program.log.replaceAll('\r\n', '\n')
  }

  /** Kills every program in this prefix, and no other. */
  end(): void {
    const env = { ...process.env, ...this.#environment }
    spawnSync('wineserver', ['--kill'], { env })
    spawnSync('wineserver', ['--wait'], { env })
  }
}

function failureOf(lines: readonly string[], output: string): Error {
  return new Error(`${lines.at(-1)} has failed:\n${output.slice(-OUTPUT_CHARACTERS_SHOWN)}`)
}
