// The border to the kernel, as TypeScript sees it. Two implementations keep these contracts: the C++ add-on, and a
// pure-Node stand-in for one shard (MILLRACE_NATIVE=off). Every constant below is exported by the add-on too, and the
// loader asserts that both agree.
//
// Nothing here is an object per frame, per batch or per record: the two sides meet in typed arrays ("tables") that
// are made once, and a call crosses the border once per tick.

/** One SharedArrayBuffer a shard, mapped into every isolate; only its own shard hands out its blocks. */
export type ArenaBytes = Uint8Array

// ---------------------------------------------------------------------------------------------------------------
// Reactor: sockets in, sockets out.

/** Words of one row of `ReactorTables.events`. */
export const EVENT_WORDS = 4
/** `[FRAME, connection, offset, length]`: a whole frame in the own arena, its 4-byte length prefix left out. */
export const EVENT_FRAME = 1
/**
 * `[CLOSED, connection, reason, detail]`, once a connection: no more frames come. The detail of CLOSED_BY_ERROR is the errno,
 * of CLOSED_BAD_FRAME_LENGTH the length, of the others 0. After CLOSED_BY_PEER (it sent FIN, but may still read) rows for it are carried out and their tokens come back until SEND_CLOSE or SEND_FORGET; after any other
 * reason its socket is closed, and rows for it only give their tokens back. Its number is free after SEND_FORGET.
 */
export const EVENT_CLOSED = 2
/**
 * `[NEED, connection, length, key]`: a frame of `length` bytes that no block can hold, or that is longer than a connection
 * without SEND_TRUST may begin; `key` is its first four bytes (API key and version). Answer with SEND_ASSIGN or SEND_CLOSE.
 */
export const EVENT_NEED = 3
/**
 * `[SENT, connection, token, 0]`: the leased bytes of that token, and all before them on the connection, have left, or
 * never will. Exactly once a token; a row with a token below zero has none.
 */
export const EVENT_SENT = 4
/** `[IDLE, connection, 0, 0]`: nothing has come or left for `idleMs`; said again after as long. */
export const EVENT_IDLE = 5

/** Reasons in EVENT_CLOSED. */
export const CLOSED_BY_PEER = 0
export const CLOSED_BY_ERROR = 1
export const CLOSED_BAD_FRAME_LENGTH = 2
export const CLOSED_BY_US = 3
export const CLOSED_OUTPUT_OVERFLOW = 4
/** No SEND_TRUST came within `firstFrameMs`. */
export const CLOSED_NO_REQUEST = 5
/** A frame was begun and did not get on: see `progressMs`. */
export const CLOSED_SLOW_FRAME = 6
/** Output was blocked for `idleMs`. */
export const CLOSED_SLOW_READER = 7
/** SEND_EVICT has found that it reads nothing. */
export const CLOSED_EVICTED = 8

/** Words of one row of `ReactorTables.sends`; rows of one connection go out in the order they stand. */
export const SEND_WORDS = 8
/** `[BYTES, connection, 0, offset, length]`: from the own arena; what can't leave at once is copied, so the bytes are free after flush. */
export const SEND_BYTES = 1
/** `[LEASED, connection, arena, offset, length, 0, 0, token]`: from any arena, never copied; EVENT_SENT returns the token. */
export const SEND_LEASED = 2
/**
 * `[FILE, connection, fd, positionLow, positionHigh, length, 0, token]`: by sendfile; EVENT_SENT returns the token. What is not
 * in the page cache is read first by a thread that may wait for it: the connection's answers wait meanwhile, and nobody else.
 * A few KiB that are there are copied instead, and leave in one call with what is beside them.
 */
export const SEND_FILE = 3
/** `[CLOSE, connection]`: closed after the rows before it are sent as far as they go at once; the rest is dropped. */
export const SEND_CLOSE = 4
/** `[FORGET, connection]`: after EVENT_CLOSED only: closed like SEND_CLOSE, and the number may be used again. */
export const SEND_FORGET = 5
/**
 * `[ASSIGN, connection, offset]`: where the frame of EVENT_NEED goes: `length` bytes of the own arena from `offset` (a block's
 * start). The owner holds that block once and hands the hold over: it becomes that of the frame's EVENT_FRAME, or is given
 * up if the connection ends before.
 */
export const SEND_ASSIGN = 6
/** `[PAUSE, connection]`, `[RESUME, connection]`: stop and go on reading its socket. Frames already split still come. */
export const SEND_PAUSE = 7
export const SEND_RESUME = 8
/** `[TRUST, connection]`: it has sent a valid request: its frames may be long, and it need not send more. */
export const SEND_TRUST = 9
/** `[EVICT, connection, ms]`: if its output is blocked and nothing of it has left for `ms`, its end: CLOSED_EVICTED. */
export const SEND_EVICT = 10

/**
 * Words of `ReactorTables.window`: the two blocks that the next receives go to, an offset of -1 for none. The owner writes
 * only where it finds -1 (the spare, as a rule), from a tick's events on up to its flush.
 */
export const WINDOW_OFFSET = 0
export const WINDOW_END = 1
export const WINDOW_SPARE_OFFSET = 2
export const WINDOW_SPARE_END = 3
export const WINDOW_WORDS = 4

/** Words of `ReactorTables.counters`, all ever-growing and wrapping at 2^32. */
export const COUNTER_TICKS = 0
export const COUNTER_RECEIVE_CALLS = 1
export const COUNTER_SEND_CALLS = 2
export const COUNTER_SENDFILE_CALLS = 3
/** 64-bit, low word first. */
export const COUNTER_RECEIVED_BYTES = 4
export const COUNTER_SENT_BYTES = 6
export const COUNTER_SENDFILE_BYTES = 8
export const COUNTER_COPIED_OUTPUT_BYTES = 10
export const COUNTER_MOVED_INPUT_BYTES = 12
/** Of files that were sent: what was not in the page cache, what was read ahead for the next answer included. */
export const COUNTER_COLD_READ_BYTES = 14
/** How often an answer had to wait for such bytes. (The stand-in counts neither.) */
export const COUNTER_COLD_READS = 16
export const COUNTER_WORDS = 17

/** `flush`'s `waitMs`: leave the deadline as it is, or have none. */
export const WAIT_UNCHANGED = -2
export const WAIT_NONE = -1

export interface ReactorTables {
  /** Every shard's arena by shard number. */
  arenas: readonly ArenaBytes[]
  /** The number of the own arena: frames are received into it, SEND_BYTES and SEND_ASSIGN speak of it. */
  own: number
  /**
   * How many holders each block of the own arena has. The reactor adds one for each EVENT_FRAME, which the receiver of
   * the event gives back; it takes one away when it has done with a window block. Plain words of one thread.
   */
  blockHolders: Int32Array
  /** At least 32 KiB. */
  blockBytes: number
  /** The receive window. The owner puts in blocks it holds once (one holder); the reactor gives that hold up when a block is full. */
  window: Int32Array
  /** The same for the connections of `connect`: they have memory of their own, whatever comes by the others. */
  openedWindow: Int32Array
  /**
   * At least 128 rows. A receive takes no more bytes than these have room for, 12 a row: 21,848 rows let it take the 256 KiB
   * that it takes at most.
   */
  events: Int32Array
  sends: Int32Array
  counters: Int32Array
  /** Frames longer than this close the connection (CLOSED_BAD_FRAME_LENGTH), as do frames shorter than 8 bytes. */
  frameBytesMax: number
  /** Output queued for a connection beyond this closes it (CLOSED_OUTPUT_OVERFLOW): copied bytes only, leases don't count. */
  outputBytesMax: number
  /** Above this the connection is not read until its queue is empty again. */
  outputBytesHigh: number
  /** Beyond this, of all connections, the one with most is closed (CLOSED_OUTPUT_OVERFLOW), as often as it takes. */
  heldOutputBytesMax: number
  /** At most this many connections; `add` refuses more (ENOBUFS). */
  connectionsMax: number
  /** A longer frame asks (EVENT_NEED) until SEND_TRUST. */
  firstFrameBytesMax: number
  /** What a connection has for SEND_TRUST to come. */
  firstFrameMs: number
  /**
   * Of a frame that is begun 4 KiB and a 64th of its length, or its end, must come in each such interval; in each second
   * while frames wait for memory. Time in which its socket is not read does not count.
   */
  progressMs: number
  idleMs: number
  /** A flush sends to several connections in one system call, where the kernel allows io_uring. (The stand-in never does.) */
  isRingWanted?: boolean
}

/**
 * One shard's sockets: receives into the arena, splits length-prefixed frames, calls back once a tick, sends at its end.
 *
 * Thread:  the one that made it, which it does not keep alive; `close` before that thread's environment goes.
 * Memory:  input goes bump-wise into the window's blocks, shared by all connections, so that small frames lie dense. A
 *          frame that does not fit the rest of its block is moved to the next block; one longer than a block asks
 *          (EVENT_NEED). Of an unfinished frame up to 4 KiB are kept outside the arena, so an idle connection holds none.
 *          With no block left in their window no sockets are read: back-pressure is TCP's.
 * Order:   `tick(events)` is called after each poll that brought events, a doorbell or the deadline, or that used up a block
 *          of the window, so that another one can be put in: what waits for it goes on in the flush. One receive a
 *          connection a tick. The callback ends with exactly one `flush`; `flush` may also be called from outside a tick.
 * Time:    deadlines are looked at once a second at most, and not before one is due: no timer for each connection.
 * Errors:  the constructor and `add` throw `{ code, errno }`; a socket's errors are EVENT_CLOSED.
 */
export interface Reactor {
  /**
   * Takes a connected stream socket's descriptor and owns it: a socket that it refuses (by throwing) is closed. Sets
   * non-blocking and TCP_NODELAY. Returns the connection's number. `isTrusted`: as after SEND_TRUST.
   */
  add(descriptor: number, isTrusted?: boolean): number
  /**
   * Opens a connection to a numeric address (IPv4 or IPv6). Returns its number at once: rows for it are carried out when it is
   * there, and if it never is, EVENT_CLOSED has the errno. Its frames are answers. They begin with a correlation id, which is
   * the key of EVENT_NEED then. It is trusted, as after SEND_TRUST. Throws `{ code, errno }` if there is no socket to be had.
   */
  connect(address: string, port: number): number
  /**
   * Carries out the first `sendCount` rows of `sends`, then arms the deadline: `tick` is called `waitMs` from now at the
   * latest (or WAIT_UNCHANGED, WAIT_NONE). Returns how many rows it wrote to `events` from the start (EVENT_SENT,
   * EVENT_CLOSED), for the caller to handle now: they are not repeated in a tick.
   */
  flush(sendCount: number, waitMs: number): number
  /** The descriptor that other threads ring with `ringDoorbell` to have `tick` called (the stand-in has none: -1). */
  readonly doorbell: number
  /**
   * Lets go of a connection between two frames: returns its descriptor, which is the caller's from now on; its number is free.
   * -1, and nothing has changed, while a frame is begun, an answer has not left, or events wait for room. Not within a poll's
   * events: after the flush. (The stand-in, which has one shard, gives none away.)
   */
  release(connection: number): number
  /** The peer's address and port, as text for a log line; empty for a number that is free. */
  peer(connection: number): string
  /**
   * Closes every socket, gives up the window's and the unfinished frames' holds and stops polling; no event comes any more,
   * tokens that are out are void. Nobody may ring the doorbell after it. Safe to call twice.
   */
  close(): void
}
export type OnTick = (eventCount: number) => void

// ---------------------------------------------------------------------------------------------------------------
// Acceptor: listening sockets, on the control thread.

/**
 * Listens, without keeping its thread alive, and hands accepted descriptors to its callback: `(descriptor, listener, address)`, where `listener` is what
 * `listen` was called with and `address` is the peer's, without its port. The descriptor belongs to the callee. Out of descriptors (EMFILE): accepting rests 100 ms, and the
 * connection waits in the backlog.
 */
export interface Acceptor {
  /** Binds a numeric address (IPv4 or IPv6) with SO_REUSEADDR; port 0 picks one. Returns the bound port. Throws `{ code, errno }`. */
  listen(listener: number, address: string, port: number, backlog: number): number
  /** Accepts nothing for so long: what connects meanwhile waits in the backlog. */
  rest(ms: number): void
  close(): void
}
export type OnAccepted = (descriptor: number, listener: number, address: string) => void

// ---------------------------------------------------------------------------------------------------------------
// DiskQueue: writes and syncs off the event loop.

/** Words of a queue's `progress` (shared memory, read with Atomics). Tickets count from 1; after 2^31 - 1 comes 1 again. */
export const PROGRESS_WRITTEN = 0
/** The last ticket that is done: written, and synced where asked. */
export const PROGRESS_DONE = 1
/** The ticket whose write or sync failed first, and its errno, set before it; no later ticket is carried out or counted. */
export const PROGRESS_FAILED = 2
export const PROGRESS_ERRNO = 3
/** 1 while a write finds no room (ENOSPC, EDQUOT) and is tried again until there is; the doorbell tells of it, and of its end. */
export const PROGRESS_WAITING = 4
/** The owner's word: 1 for writes to wait so. While it is 0, no room is a failure as any other. */
export const PROGRESS_PATIENT = 5
export const PROGRESS_WORDS = 6

/** Words of one row of a slice table: arena, offset, length. */
export const SLICE_WORDS = 3

/** Flags of `DiskQueue.submit`. */
/** Gather into the queue's own aligned buffer, pad with zeros to 4 KiB, one write. Needs position % 4096 = 0. */
export const DISK_ALIGNED = 1
/** fdatasync after the write. With no slices: only the sync. */
export const DISK_SYNC = 2
/** Ring the doorbell when written too, not only when done. */
export const DISK_RING_WRITTEN = 4
/**
 * Alone: a small write is done before `submit` returns, without the thread, where it is not likely to wait for the disk: the queue
 * has nothing under way, and such writes were quick lately. `progress` says so then, and no doorbell. (The stand-in never does.)
 */
export const DISK_HERE = 8
/**
 * The whole 4 KiB blocks of the write go past the page cache, where the filesystem allows it, in pieces of `alignedBytesMax`. The file is
 * the same as after any other write, and needs its sync as well. Not with DISK_ALIGNED. (The stand-in uses the page cache.)
 */
export const DISK_UNCACHED = 32
/**
 * No client waits for this ticket. Its doorbell may come with that of the next unhurried one, and its sync may first begin to write back
 * the files of the unhurried syncs behind it.
 */
export const DISK_UNHURRIED = 64

/**
 * One thread that carries out writes in the order they were submitted. It begins with the first.
 *
 * Thread:  submit from the one that made it. Completion is published in `progress` and by the reactor's doorbell.
 * Memory:  the slices' bytes are read until the ticket is written: leave them alone till then. The table itself is copied.
 *          Arenas and progress are held until `close`. The doorbell is duplicated: the reactor may close first.
 * Errors:  the first failure stops the queue for good (a failed sync is never retried). `submit` throws RangeError for a
 *          slice outside of its arena, more than `alignedBytesMax`, or a position that is none.
 * Ending:  an environment that goes without `close` ends the thread after the write or sync it is at, and drops the rest.
 */
export interface DiskQueue {
  /**
   * Writes the slices one after the other to `descriptor` at `position`. Returns the ticket, or 0 if 64 are under way.
   */
  submit(descriptor: number, position: number, slices: Int32Array, sliceCount: number, flags: number): number
  /**
   * Waits for what is under way, then ends the thread. (The stand-in can't wait: it carries it out afterwards, so leave
   * descriptors open until PROGRESS_DONE says so.) Safe to call twice.
   */
  close(): void
}

// ---------------------------------------------------------------------------------------------------------------
// DiskRing: a small write and its sync, without a thread between.

/** The most that one write takes. */
export const RING_BYTES_MAX = 16_384

/**
 * Flag of `DiskRing.submit`: it returns when the write is synced, or with DISK_RING_WRITTEN when it is written; after a millisecond at the
 * latest. `poll` tells which. The doorbell rings only for what comes later, and in rare cases misses that: poll again after a while.
 */
export const DISK_WAIT = 16
/** Flag of `DiskRing.submit`, alone: the doorbell does not ring for this write before the next `poll`. No thread is woken for its sync. */
export const DISK_QUIET = 128

/** What `DiskRing.poll` says of the last write; below zero it failed, with that errno. */
export const RING_UNDER_WAY = 0
export const RING_WRITTEN = 1
export const RING_SYNCED = 2
/** Not done for want of room, on the disk or in memory: all of it is to be written anew, by a `DiskQueue`, which can wait. */
export const RING_REFUSED = 3

/**
 * One aligned write at a time, each with its sync, carried out by the kernel alone (io_uring). No thread is woken to begin
 * it, so a small one is durable in two thirds of the time; `submit` costs the caller what the thread would have done.
 *
 * Thread:  the one that made it. The doorbell rings when a write is synced or has failed; with DISK_RING_WRITTEN also
 *          when it is written.
 * Memory:  `submit` copies the slices.
 * Errors:  the constructor throws `{ code, errno }` where the kernel has no io_uring, or allows none. `submit` throws
 *          RangeError for what `DiskQueue.submit` refuses, and while a write is under way.
 * Ending:  `close`, or the end of the environment, waits for the write that is under way.
 */
export interface DiskRing {
  /** From 1 to RING_BYTES_MAX bytes, padded with zeros to 4 KiB, at a position that is a multiple of it. */
  submit(descriptor: number, position: number, slices: Int32Array, sliceCount: number, flags: number): void
  poll(): number
  /** Safe to call twice. */
  close(): void
}

// ---------------------------------------------------------------------------------------------------------------
// Batches.

/** Words of one row of `runs`: arena, offset, length, most batches to accept (the low 16 bits) and flags. */
export const RUN_WORDS = 4
export const RUN_BATCHES_MAX_MASK = 0xffff
/**
 * Flag of a run: it comes from a log of the cluster's own (replay, replication), not from a client. Then these are no
 * faults: control batches, a base offset other than 0, gaps in the offset deltas and batches emptied (compaction), a
 * producer id without a sequence, a transactional batch without a producer id, an empty run.
 */
export const RUN_TRUSTED = 1 << 16
/** Flag of a run: compressed batches are opened, as far as the validator may, and their records checked. */
export const RUN_OPENS = 1 << 17
/**
 * Words of one row of `runResults`: status, how many batches are good, the first one's row in `batches`, and where
 * validation stopped: the arena's offset of the batch at fault (or first left out), the run's end if OK.
 */
export const RUN_RESULT_WORDS = 4

/** Statuses of a run. A client's run that is not OK is refused as a whole; a replay may use the good batches before the fault. */
export const RUN_OK = 0
/** Truncated, a length that lies, or a header field out of its range (compression codec). */
export const RUN_CORRUPT = 1
/** The CRC-32C of attributes..end differs. */
export const RUN_BAD_CRC = 2
/** A magic other than 2. */
export const RUN_BAD_MAGIC = 3
/**
 * Well-formed, but against a rule: no batch, record count, offset deltas not 0..n-1, a record that overruns or does not
 * fill its length; from a client also a control batch, a base offset other than 0, a producer id without a sequence, a
 * transactional batch without a producer id.
 */
export const RUN_INVALID_RECORD = 4
/** More batches than accepted. */
export const RUN_TOO_MANY = 5
/** No room in `batches` any more: validate the rest, from where this stopped, in the next call. */
export const RUN_TABLE_FULL = 6
/** The records take more than `openedBytesMax` when they are uncompressed: a `BatchOpener` refuses such a batch. */
export const RUN_TOO_LONG = 7

/** Words of one row of `batches`. */
export const BATCH_WORDS = 18
export const BATCH_OFFSET = 0 // of the batch's first byte in the arena
export const BATCH_LENGTH = 1 // whole, with the 12 bytes before its length field's count
export const BATCH_RECORD_COUNT = 2
export const BATCH_ATTRIBUTES = 3
export const BATCH_PRODUCER_ID = 4 // 64-bit, low word first
export const BATCH_PRODUCER_EPOCH = 6
export const BATCH_BASE_SEQUENCE = 7
export const BATCH_MAX_TIMESTAMP = 8 // 64-bit, low word first; a client's is corrected: see BATCH_HAS_LATER_RECORD
export const BATCH_LAST_OFFSET_DELTA = 10
export const BATCH_CRC = 11
export const BATCH_LEADER_EPOCH = 12
export const BATCH_FLAGS = 13
export const BATCH_BASE_OFFSET = 14 // 64-bit, low word first, as it came

/**
 * 64-bit, low word first: the smallest of the timestamps that are not -1, or -1 if there are none. Both timestamps are held
 * between -2^52 and 2^52.
 */
export const BATCH_MIN_TIMESTAMP = 16

/** Bit of BATCH_FLAGS: a record has a null key. */
export const BATCH_HAS_NULL_KEY = 1
/** Bit of BATCH_FLAGS: the header of a client's batch does not have the largest timestamp of its records, which is in the row. */
export const BATCH_HAS_LATER_RECORD = 2
/**
 * Bit of BATCH_FLAGS: the batch is compressed and was not opened. Null keys are not known then, and the timestamps are those
 * that the header tells: the first record has the base timestamp.
 */
export const BATCH_IS_UNOPENED = 4
/**
 * Validates runs of record batches (format v2) where they lie, record by record. Compressed ones are opened with RUN_OPENS, if
 * the records take no more than `openedBytesMax` uncompressed. Words that hold an offset or a length are unsigned (`>>> 0`).
 *
 * Order:  one batch is checked for 61 bytes, length, magic, CRC, codec, counts and client's rules, records, in this
 *         order; the first fault is the run's status. Runs don't influence each other, but for the room in `batches`.
 * Errors: throws RangeError for a run outside of its arena or tables that are too short.
 */
export interface BatchValidator {
  validate(runs: Int32Array, runCount: number, runResults: Int32Array, batches: Int32Array): void
}

/** Batches that an opener holds at a time. */
export const OPENER_SLOTS = 256
/** Words of `OpenerTables.progress`: how many batches are done, which wraps; and whether the doorbell has rung. */
export const OPENER_DONE = 0
export const OPENER_RUNG = 1
export const OPENER_WORDS = 2

/** All in shared memory. The n-th batch has row `n % OPENER_SLOTS` of both tables, as `BatchValidator.validate` fills them. */
export interface OpenerTables {
  readonly progress: Int32Array
  readonly results: Int32Array
  readonly rows: Int32Array
}

/**
 * One thread that validates clients' batches with RUN_OPENS, in the order they were submitted. It begins with the first.
 *
 * Thread:   submit from the one that made it. Clear OPENER_RUNG before you look at OPENER_DONE: the doorbell rings once for
 *           each time.
 * Memory:   the batch's bytes, and its rows from `submit` to OPENER_DONE, belong to the thread.
 * Errors:   `submit` throws RangeError for a batch outside of its arena. Never submit more than OPENER_SLOTS that are not done.
 */
export interface BatchOpener {
  submit(arena: number, offset: number, length: number): void
  /** Waits for the batch that is being opened; the others are dropped. Safe to call twice. */
  close(): void
}

// ---------------------------------------------------------------------------------------------------------------

/** A name is looked up again when it is asked for so long after its last look-up has ended. */
export const NAME_REFRESH_MS = 250
/** Beyond so many names, the one that was looked up longest ago is forgotten. */
export const NAMES_MAX = 4096

/** A name with neither addresses nor an error is being looked up for the first time. */
export interface ResolvedName {
  /** The last look-up that succeeded found these, in the resolver's order. */
  readonly addresses: readonly string[]
  /** The last look-up failed with this message. */
  readonly error: string | null
}

/**
 * Returns what is known of a host name now, and refreshes it in the background. It never waits for a name server.
 *
 * Thread: any. The add-on has one table for the process, with one look-up in flight for each name.
 */
export type ResolveName = (host: string) => ResolvedName

// ---------------------------------------------------------------------------------------------------------------

/** What an implementation offers; `src/native/load.ts` picks one. */
export interface Native {
  readonly kind: 'addon' | 'stand-in'
  createReactor(tables: ReactorTables, onTick: OnTick): Reactor
  createAcceptor(onAccepted: OnAccepted): Acceptor
  createDiskQueue(
    arenas: readonly ArenaBytes[],
    progress: Int32Array,
    doorbell: number,
    alignedBytesMax: number,
  ): DiskQueue
  createDiskRing(arenas: readonly ArenaBytes[], doorbell: number): DiskRing
  /** `openedBytesMax`: of records, uncompressed, for RUN_OPENS. */
  createBatchValidator(arenas: readonly ArenaBytes[], openedBytesMax: number): BatchValidator
  /** Null where compressed batches can't be opened. */
  createBatchOpener(
    arenas: readonly ArenaBytes[],
    tables: OpenerTables,
    doorbell: number,
    openedBytesMax: number,
  ): BatchOpener | null
  /** CRC-32C (Castagnoli) of `bytes[offset, offset + length)`, going on from `seed` (0 to start). Unsigned. */
  crc32c(bytes: Uint8Array, offset: number, length: number, seed: number): number
  /** Has the reactor whose `doorbell` this is tick soon. From any thread. */
  ringDoorbell(doorbell: number): void
  /** Pins the calling thread to one CPU. Throws `{ code, errno }`. */
  pinThread(cpu: number): void
  /** What `top -H` and /proc call the calling thread: 1 to 15 bytes. */
  nameThread(name: string): void
  /**
   * Locks the whole file until its descriptor is closed, which must be open for writing. Throws `{ code, errno, syscall }`:
   * EAGAIN, if another has it locked.
   */
  lockFile(descriptor: number): void
  readonly resolveName: ResolveName
}
