// Downloads Debian packages with apt and unpacks them in the cache. Nothing is installed on the machine, and no service
// starts.
import { readdirSync } from 'node:fs'
import { cached, install } from '../../test/kit/cache.ts'

/** Returns the folder that has the packages' files, as they would be under /. */
export function debianPackages(name: string, packages: string[]): string {
  return cached(`debian-${name}`, (folder) => {
    install(['apt-get', 'download', '-qq', ...packages], { cwd: folder })
    const archives = readdirSync(folder).filter((file) => file.endsWith('.deb'))
    for (const archive of archives) install(['dpkg-deb', '-x', archive, '.'], { cwd: folder })
  })
}
