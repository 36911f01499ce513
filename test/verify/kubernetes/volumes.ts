// The folders of claims, secrets and config maps, with the owners and modes that `fsGroup` gives them.
import {
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  renameSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { basename, join } from 'node:path'

export type Entries = Readonly<Record<string, string>>

/** A new volume has an empty filesystem. */
export function claim(folder: string, group: number): string {
  if (existsSync(folder)) return folder
  mkdirSync(join(folder, 'lost+found'), { recursive: true })
  chownSync(folder, 0, group)
  chmodSync(folder, 0o2775)
  return folder
}

/** Each entry is a link through `..data`, which an update replaces by a rename, as a kubelet does. */
export function project(folder: string, entries: Entries, group: number, mode = 0o644): string {
  mkdirSync(folder, { recursive: true })
  const version = mkdtempSync(join(folder, '..version'))
  chmodSync(version, 0o755)
  for (const [key, text] of Object.entries(entries)) {
    writeFileSync(join(version, key), text, { mode })
    chownSync(join(version, key), 0, group)
    if (!existsSync(join(folder, key))) symlinkSync(join('..data', key), join(folder, key))
  }
  symlinkSync(basename(version), join(folder, '..next'))
  renameSync(join(folder, '..next'), join(folder, '..data'))
  return folder
}
