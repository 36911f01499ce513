// Builds a clone's add-on, unless it is newer than its sources or MILLRACE_NATIVE=off wants none. With --force it
// builds all the same. Other systems than Linux have no add-on.
import { compileAddon, isFresh } from '../src/apps/cli/addon/compile.ts'
import { installedPackage } from '../src/base/lib/package-folder.ts'
import { hasAddon } from '../src/base/lib/platform.ts'
import { builtPath } from '../src/base/native/addon-path.ts'

const { folder } = installedPackage()
const isNeedless = () => process.env.MILLRACE_NATIVE === 'off' || isFresh(folder, builtPath())

try {
  if (hasAddon && (process.argv.includes('--force') || !isNeedless()))
    compileAddon(folder, builtPath(), { flags: process.env.CI === undefined ? [] : ['--', '-Dstrict=1'] })
} catch (error) {
  console.error(`millrace: ${error.message}`)
  process.exit(1)
}
