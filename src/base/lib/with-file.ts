import type { Disk, DiskFile } from './env.ts'

/** Opens a file for the time of one action. */
export async function withFile<Result>(
  disk: Disk,
  path: string,
  use: (file: DiskFile) => Promise<Result>,
  mode: 'read' | 'write' = 'read',
): Promise<Result> {
  const file = await disk.open(path, mode)
  try {
    return await use(file)
  } finally {
    await file.close()
  }
}
