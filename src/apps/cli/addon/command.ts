// `millrace build-addon`: compiles the add-on of this installation, since no install script does.
//
// Exit code 0: a broker of this installation now loads its add-on. 1: the reason is on stderr.
import type { Command } from 'commander'
import { installedPackage } from '../../../base/lib/package-folder.ts'
import { hasAddon, platformName } from '../../../base/lib/platform.ts'
import type { Terminal } from '../terminal.ts'

export function addBuildAddonCommand(parent: Command, terminal: Terminal): void {
  parent
    .command('build-addon')
    .description('Compile the add-on, where the package has none that loads on this machine.')
    .action(async () => {
      try {
        terminal.writeOut(`built ${await build()}`)
      } catch (error) {
        terminal.writeError(`millrace: ${(error as Error).message}`)
        terminal.setExitCode(1)
      }
    })
}

async function build(): Promise<string> {
  if (!hasAddon) throw new Error(`on ${platformName} there is no add-on to build: a broker runs in plain JavaScript`)
  if (process.env.MILLRACE_ADDON)
    throw new Error('MILLRACE_ADDON is set, so a broker would not load what this command builds')
  const [{ compileAddon }, { builtPath }, { loadAddon }] = await Promise.all([
    import('./compile.ts'),
    import('../../../base/native/addon-path.ts'),
    import('../../../base/native/load.ts'),
  ])
  compileAddon(installedPackage().folder, builtPath())
  loadAddon(builtPath())
  return builtPath()
}
