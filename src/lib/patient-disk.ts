// A disk on which whatever finds no room waits for it: a disk that is full holds work up, and breaks none. Whatever finds no
// descriptor has another file closed for it.
//
// Owned by the thread that made it. Only what can be tried again is: the same bytes to the same place, a name that was not
// made, a file that was not opened. A sync that fails is never tried again, whatever it says.
import { type Clock, type Disk, DiskError, type DiskFile, type Env, type OpenMode } from './env.ts'

const NO_ROOM = new Set(['ENOSPC', 'EDQUOT'])
const WAIT_MS = 50
/** This process, or the whole system, has no descriptor left: no file was opened. */
const NO_DESCRIPTOR = new Set(['EMFILE', 'ENFILE'])
const DESCRIPTOR_WAIT_MS = 5
const DESCRIPTOR_WAIT_MS_MAX = 10_000

/** Something could not be begun, and nothing that was there is lost: so it is not with a sync, whatever it says. */
export function isWithoutRoom(error: unknown): boolean {
  return error instanceof DiskError && NO_ROOM.has(error.code) && !error.operation.endsWith('sync')
}

export class PatientDisk implements Disk {
  readonly #disk: Disk
  readonly #clock: Clock
  /** While it is false, no room is a failure as any other: at a start and at a stop, which somebody waits for. */
  isPatient = false
  /** Closes a file that nobody uses at the moment; false if there is none. */
  closeIdleFile: () => Promise<boolean> = async () => false
  #waiting = 0
  /**
   * By path: the last sync, if it is under way or has failed. The kernel takes what it could not write for written from then
   * on, and the next sync, of whoever else comes to it, would say that all is well: so they go one after the other.
   */
  readonly #syncs = new Map<string, Promise<void>>()
  /** The directories whose last sync has not begun. It serves whoever asks meanwhile. */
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

  /** Every later sync fails without a try. Its owner has failed, perhaps by a sync of another thread, and must not say that all is well. */
  fail(): void {
    this.#hasFailed = true
  }

  /** The sync fails without a try if an earlier one of the same path has failed. */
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

  /** Tries again once there is a descriptor. It fails if others have taken them all for so long. */
  async #whenDescriptor<Result>(action: () => Promise<Result>): Promise<Result> {
    for (let waitedMs = 0; ; ) {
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
