// Locates the add-on: built on this machine, or prebuilt in the package.
import { closeSync, existsSync, openSync, readSync } from 'node:fs'
import { join } from 'node:path'
import { installedPackage } from '../lib/package-folder.ts'

const ELF_HEADER_BYTES = 64
const SEGMENT_BYTES = 56
/** The type of the segment that names the loader. */
const LOADER = 3
const PATH_BYTES_MAX = 64

export function addonPath(environment: NodeJS.ProcessEnv = process.env, folder = installedPackage().folder): string {
  if (environment.MILLRACE_ADDON) return environment.MILLRACE_ADDON
  const built = builtPath(folder)
  const prebuilt = prebuiltPath(folder)
  return existsSync(built) || !existsSync(prebuilt) ? built : prebuilt
}

/** A clone's install and `millrace build-addon` put the add-on here. */
export function builtPath(folder = installedPackage().folder): string {
  return join(folder, 'build', 'Release', 'millrace.node')
}

/** The package has prebuilt add-ons for the usual platforms. One build works with all versions of Node. */
export function prebuiltPath(folder = installedPackage().folder): string {
  return join(folder, 'prebuilds', platformOfAddon(), 'millrace.node')
}

export function platformOfAddon(): string {
  return `linux-${process.arch}-${libraryOf(process.execPath)}`
}

/** Tells which C library a program uses. Alpine's is musl. */
export function libraryOf(program: string): 'glibc' | 'musl' {
  const file = openSync(program, 'r')
  const read = (position: number, length: number): Buffer => {
    const bytes = Buffer.alloc(length)
    readSync(file, bytes, 0, length, position)
    return bytes
  }
  try {
    // A 64-bit ELF file names its loader in a segment, which the program headers locate.
    const header = read(0, ELF_HEADER_BYTES)
    const entryBytes = header.readUInt16LE(54)
    const entries = read(Number(header.readBigUInt64LE(32)), entryBytes * header.readUInt16LE(56))
    for (let at = 0; at + SEGMENT_BYTES <= entries.length; at += entryBytes) {
      if (entries.readUInt32LE(at) !== LOADER) continue
      return read(Number(entries.readBigUInt64LE(at + 8)), PATH_BYTES_MAX).includes('/ld-musl-') ? 'musl' : 'glibc'
    }
    return 'glibc'
  } finally {
    closeSync(file)
  }
}
