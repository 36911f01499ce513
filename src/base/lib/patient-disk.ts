// A disk that retries on ENOSPC, so that a full disk delays work but fails none. On EMFILE it has an idle file closed
// and retries.
//
// The thread that made it owns it. It retries only what is safe to repeat: a write of the same bytes to the same place,
// or a name or an open that failed. A failed fsync is never retried, whatever its errno.
import { type Clock, type Disk, DiskError, type DiskFile, type Env, type OpenMode } from './env.ts'

const NO_ROOM = new Set(['ENOSPC', 'EDQUOT'])
const WAIT_MS = 50
/** The process or the system has no file descriptor left, so nothing was opened. */
const NO_DESCRIPTOR = new Set(['EMFILE', 'ENFILE'])
const DESCRIPTOR_WAIT_MS = 5
const DESCRIPTOR_WAIT_MS_MAX = 10_000

/** Recognizes a full disk that has lost nothing. That is never certain after a failed fsync, whatever its errno. */
export function isWithoutRoom(error: unknown): boolean {
  return error instanceof DiskError && NO_ROOM.has(error.code) && !error.operation.endsWith('sync')
}

export class PatientDisk implements Disk {
  readonly #disk: Disk
  readonly #clock: Clock
  /**
   * While this is false, ENOSPC is an error like any other. That is so during a start and a stop, which must not hang.
   */
  isPatient = false
  /** Closes a file that is not in use. Resolves to false if there is none. */
  closeIdleFile: () => Promise<boolean> = async () => false
  #waiting = 0
  /**
   * By path, the last fsync, if it is in flight or has failed. After a failure the kernel marks the pages as clean, and
   * another caller's fsync would succeed. So the fsyncs of one path are serialized.
   */
  readonly #syncs = new Map<string, Promise<void>>()
  /** The directories whose latest fsync has not begun yet. That fsync covers every caller until then. */
  readonly #unbegun = new Set<string>()
  #hasFailed = false

  constructor({ disk, clock }: Pick<Env, 'disk' | 'clock'>) {
    this.#disk = disk
    this.#clock = clock
  }

  get isWaiting(): boolean {
    return this.#waiting > 0
  }

  open(path: string, mode: OpenMode): Promise<DiskFile> {
    return this.whenRoom(async () => new PatientFile(this, await this.#disk.open(path, mode)))
  }

  list(path: string): Promise<string[]> {
    return this.#whenDescriptor(() => this.#disk.list(path))
  }

  exists(path: string): Promise<boolean> {
    return this.#disk.exists(path)
  }

  requireWritable(path: string): Promise<void> {
    return this.#disk.requireWritable(path)
  }

  sizeOf(path: string): Promise<number> {
    return this.#disk.sizeOf(path)
  }

  freeBytes(path: string): Promise<number> {
    return this.#disk.freeBytes(path)
  }

  makeDirectory(path: string): Promise<void> {
    return this.whenRoom(() => this.#disk.makeDirectory(path))
  }

  rename(from: string, to: string): Promise<void> {
    return this.whenRoom(() => this.#disk.rename(from, to))
  }

  remove(path: string): Promise<void> {
    return this.#whenDescriptor(() => this.#disk.remove(path))
  }

  syncDirectory(path: string): Promise<void> {
    if (this.#unbegun.has(path)) return this.#syncs.get(path)!
    this.#unbegun.add(path)
    return this.syncInTurn(path, () => {
      this.#unbegun.delete(path)
      return this.#whenDescriptor(() => this.#disk.syncDirectory(path))
    })
  }

  /**
   * Makes every later fsync fail without trying. The disk's owner has failed, perhaps by another thread's fsync, and
   * must not report success.
   */
  fail(): void {
    this.#hasFailed = true
  }

  /** Begins no more fsyncs, and resolves when none is in flight. */
  async endSyncs(): Promise<void> {
    this.fail()
    await Promise.allSettled(this.#syncs.values())
  }

  /** The fsync fails without trying if an earlier one of the same path has failed. */
  syncInTurn(path: string, sync: () => Promise<void>): Promise<void> {
    const turn = (this.#syncs.get(path) ?? Promise.resolve()).then(() => {
      if (this.#hasFailed) throw new DiskError('sync', path, 'ECANCELED')
      return sync()
    })
    this.#syncs.set(path, turn)
    const forget = () => {
      if (this.#syncs.get(path) === turn) this.#syncs.delete(path)
    }
    turn.then(forget, () => undefined)
    return turn
  }

  async whenRoom<Result>(action: () => Promise<Result>): Promise<Result> {
    for (;;) {
      try {
        return await this.#whenDescriptor(action)
      } catch (error) {
        if (!this.isPatient || !isWithoutRoom(error)) throw error
      }
      this.#waiting++
      await this.#clock.sleep(WAIT_MS)
      this.#waiting--
    }
  }

  /** Retries until a file descriptor is free, for at most DESCRIPTOR_WAIT_MS_MAX. */
  async #whenDescriptor<Result>(action: () => Promise<Result>): Promise<Result> {
    for (let waitedMs = 0; ;) {
      try {
        return await action()
      } catch (error) {
        const isShort = error instanceof DiskError && NO_DESCRIPTOR.has(error.code)
        if (!isShort || waitedMs >= DESCRIPTOR_WAIT_MS_MAX) throw error
      }
      if (await this.closeIdleFile()) continue
      await this.#clock.sleep(DESCRIPTOR_WAIT_MS)
      waitedMs += DESCRIPTOR_WAIT_MS
    }
  }
}

class PatientFile implements DiskFile {
  readonly #disk: PatientDisk
  readonly #file: DiskFile

  constructor(disk: PatientDisk, file: DiskFile) {
    this.#disk = disk
    this.#file = file
  }

  get path(): string {
    return this.#file.path
  }

  get descriptor(): number {
    return this.#file.descriptor
  }

  size(): Promise<number> {
    return this.#file.size()
  }

  async isSparse(): Promise<boolean> {
    return (await this.#file.isSparse?.()) ?? false
  }

  modifiedMs(): Promise<number> {
    return this.#file.modifiedMs()
  }

  read(into: Uint8Array, position: number): Promise<number> {
    return this.#file.read(into, position)
  }

  write(bytes: Uint8Array, position: number): Promise<void> {
    return this.#disk.whenRoom(() => this.#file.write(bytes, position))
  }

  sync(): Promise<void> {
    return this.#disk.syncInTurn(this.path, () => this.#file.sync())
  }

  truncate(size: number): Promise<void> {
    return this.#file.truncate(size)
  }

  close(): Promise<void> {
    return this.#file.close()
  }
}
