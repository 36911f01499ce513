// The native interface, as TypeScript sees it. It has two implementations: the C++ add-on, and a pure-Node stand-in for
// one shard (MILLRACE_NATIVE=off). The add-on exports every constant below too, and the loader asserts that both agree.
//
// Nothing here is an object per frame, batch or record. The two sides share typed arrays ("tables") that are created
// once, and one call per tick crosses between them.
import type { Duplex } from 'node:stream'
import type { DiskQueue, DiskRing } from './disk-contract.ts'
import type { FileThreads, OnFileDone } from './file-contract.ts'
import type { RecordSieve } from './sieve-contract.ts'
import type { Handshaker, OnHandshake } from './tls-contract.ts'

export * from './disk-contract.ts'
export * from './file-contract.ts'
export * from './sieve-contract.ts'

/** A shard's SharedArrayBuffer, mapped into every isolate. Only that shard allocates its blocks. */
export type ArenaBytes = Uint8Array

// ---------------------------------------------------------------------------------------------------------------
// Reactor: sockets in, sockets out.

/** Words of one row of `ReactorTables.events`. */
export const EVENT_WORDS = 4
/** `[FRAME, connection, offset, length]`: a complete frame in the local arena, without its 4-byte length prefix. */
export const EVENT_FRAME = 1
/**
 * `[CLOSED, connection, reason, detail]`, once per connection: no more frames come. The detail is the errno for
 * CLOSED_BY_ERROR, the length for CLOSED_BAD_FRAME_LENGTH, and else 0. After CLOSED_BY_PEER (the remote end sent FIN,
 * but may still read) its send rows are carried out and their tokens return, until SEND_CLOSE or SEND_FORGET. After any
 * other reason the socket is closed, and its rows only return their tokens. The connection's number is free after
 * SEND_FORGET.
 */
export const EVENT_CLOSED = 2
/**
 * `[NEED, connection, length, key]`: a frame of `length` bytes that fits no block, or is longer than a connection may
 * send before SEND_TRUST. `key` is its first four bytes (API key and version). The owner must follow with SEND_ASSIGN
 * or SEND_CLOSE.
 */
export const EVENT_NEED = 3
/**
 * `[SENT, connection, token, 0]`: the token's leased bytes, and all before them on the connection, have been sent or
 * never will be. It comes exactly once per token. A row with a negative token gets none. With TLS it may come as soon
 * as the bytes are encrypted, unless the lease is empty.
 */
export const EVENT_SENT = 4
/** `[IDLE, connection, 0, 0]`: nothing was received or sent for `idleMs`. It repeats at that interval. */
export const EVENT_IDLE = 5

/** Reasons in EVENT_CLOSED. */
export const CLOSED_BY_PEER = 0
export const CLOSED_BY_ERROR = 1
export const CLOSED_BAD_FRAME_LENGTH = 2
export const CLOSED_BY_US = 3
export const CLOSED_OUTPUT_OVERFLOW = 4
/** No SEND_TRUST came within `firstFrameMs`. */
export const CLOSED_NO_REQUEST = 5
/** A partial frame made too little progress: see `progressMs`. */
export const CLOSED_SLOW_FRAME = 6
/** Output was blocked for `idleMs`. */
export const CLOSED_SLOW_READER = 7
/** SEND_EVICT has found that the remote end reads nothing. */
export const CLOSED_EVICTED = 8

/** Words of one row of `ReactorTables.sends`. The rows of one connection are sent in table order. */
export const SEND_WORDS = 8
/**
 * `[BYTES, connection, 0, offset, length]`: from the local arena. Whatever cannot be sent at once is copied, so the
 * bytes are free after the flush.
 */
export const SEND_BYTES = 1
/**
 * `[LEASED, connection, arena, offset, length, 0, 0, token]`: from any arena, never copied; EVENT_SENT returns the
 * token.
 */
export const SEND_LEASED = 2
/**
 * `[FILE, connection, fd, positionLow, positionHigh, length, 0, token]`: by sendfile; EVENT_SENT returns the token. A
 * background thread first reads whatever is not in the page cache, and only this connection's responses wait for that.
 * A few cached KiB are copied instead, and sent in one call with their neighbors.
 */
export const SEND_FILE = 3
/**
 * `[CLOSE, connection]`: closes the socket after sending what it accepts at once of the earlier rows. The rest is
 * dropped.
 */
export const SEND_CLOSE = 4
/** `[FORGET, connection]`: only after EVENT_CLOSED. Closes like SEND_CLOSE, and frees the number for reuse. */
export const SEND_FORGET = 5
/**
 * `[ASSIGN, connection, offset]`: the place for the frame of EVENT_NEED, `length` bytes of the local arena from
 * `offset` (a block's start). The owner holds that block once and hands the hold over. It becomes the hold of the
 * frame's EVENT_FRAME, or is released if the connection ends first.
 */
export const SEND_ASSIGN = 6
/**
 * `[PAUSE, connection]`, `[RESUME, connection]`: stop and resume reading the socket. Frames that are already split
 * still come.
 */
export const SEND_PAUSE = 7
export const SEND_RESUME = 8
/** `[TRUST, connection]`: it has sent a valid request, which lifts `firstFrameBytesMax` and `firstFrameMs`. */
export const SEND_TRUST = 9
/**
 * `[EVICT, connection, ms]`: closes it with CLOSED_EVICTED if its output is blocked and has made no progress for `ms`.
 */
export const SEND_EVICT = 10
/** `[EXPECT_TOKEN, connection]`: the next frame is a SASL token without a header, and may be as short as one byte. */
export const SEND_EXPECT_TOKEN = 11

/** Flags of `Reactor.add`. The first has the effect of SEND_TRUST. */
export const ADD_TRUSTED = 1
/** The socket has completed a TLS handshake (`Handshaker`). Its frames are decrypted, and its output is encrypted. */
export const ADD_TLS = 2
/** This node has opened the connection, so it receives into `openedWindow`. */
export const ADD_OUTBOUND = 4
/** It lifts `firstFrameMs`, and leaves `firstFrameBytesMax`. */
export const ADD_UNHURRIED = 8

/**
 * Words of `ReactorTables.window`: the two blocks that the next receives go to, with an offset of -1 for none. The
 * owner writes only where it finds -1 (usually the spare), between a tick's events and its flush.
 */
export const WINDOW_OFFSET = 0
export const WINDOW_END = 1
export const WINDOW_SPARE_OFFSET = 2
export const WINDOW_SPARE_END = 3
export const WINDOW_WORDS = 4

/** Words of `ReactorTables.counters`. All only grow, and wrap at 2^32. */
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
/** Bytes of sent files that were not in the page cache, including the read-ahead for the next response. */
export const COUNTER_COLD_READ_BYTES = 14
/** How often a response had to wait for such bytes. The stand-in counts neither. */
export const COUNTER_COLD_READS = 16
export const COUNTER_WORDS = 17

/** `flush`'s `waitMs`: leave the deadline as it is, or have none. */
export const WAIT_UNCHANGED = -2
export const WAIT_NONE = -1

export interface ReactorTables {
  /** Every shard's arena by shard number. */
  arenas: readonly ArenaBytes[]
  /** The number of the local arena. Frames are received into it, and SEND_BYTES and SEND_ASSIGN refer to it. */
  own: number
  /**
   * The hold count of each block of the local arena. The reactor adds one for each EVENT_FRAME, which the event's
   * receiver releases, and releases one when it has finished with a window block. One thread uses the words, without
   * atomics.
   */
  blockHolders: Int32Array
  /** At least 32 KiB. */
  blockBytes: number
  /**
   * The receive window. The owner puts in blocks with one hold each, which the reactor releases when the block is full.
   */
  window: Int32Array
  /**
   * The window for outbound connections (`connect`), so that they have memory however much the accepted ones receive.
   */
  openedWindow: Int32Array
  /**
   * At least 128 rows. A receive takes at most 12 bytes for each free row, so 21,848 rows allow its limit of 256 KiB.
   */
  events: Int32Array
  sends: Int32Array
  counters: Int32Array
  /** Frames longer than this close the connection (CLOSED_BAD_FRAME_LENGTH), as do frames shorter than 8 bytes. */
  frameBytesMax: number
  /**
   * Output queued for a connection beyond this closes it (CLOSED_OUTPUT_OVERFLOW): copied bytes only, leases don't
   * count.
   */
  outputBytesMax: number
  /** Above this the connection is not read until its queue is empty again. */
  outputBytesHigh: number
  /**
   * If all connections together exceed this, the one with the most is closed (CLOSED_OUTPUT_OVERFLOW) until they do
   * not.
   */
  heldOutputBytesMax: number
  /** The connection limit. `add` rejects more with ENOBUFS. */
  connectionsMax: number
  /** Before SEND_TRUST, a longer frame causes EVENT_NEED. */
  firstFrameBytesMax: number
  /** The timeout for a new connection's SEND_TRUST. */
  firstFrameMs: number
  /**
   * A partial frame must complete, or grow by 4 KiB and a 64th of its length, in each such interval; in each second
   * while frames wait for memory. Time in which its socket is not read does not count.
   */
  progressMs: number
  idleMs: number
  /**
   * A flush sends to several connections in one system call, where the kernel allows io_uring. (The stand-in never
   * does.)
   */
  isRingWanted?: boolean
  /**
   * The thread runs little else, and has no other such reactor. It then sleeps in the reactor, which saves system calls
   * in each tick. Node counts that time as busy in `eventLoopUtilization`.
   */
  ownsThread?: boolean
}

/**
 * One shard's sockets: receives into the arena, splits length-prefixed frames, calls back once a tick, sends at its
 * end.
 *
 * Thread:  the one that created it, which it does not keep alive. Call `close` before that thread's environment ends.
 * Memory:  input is bump-allocated in the window's blocks, shared by all connections, so that small frames are dense.
 *          A frame that does not fit the rest of its block moves to the next, and one longer than a block causes
 *          EVENT_NEED. Up to 4 KiB of a partial frame are kept outside the arena, so an idle connection holds no
 *          block. With no block left in their window sockets are not read, and TCP provides the backpressure.
 * Order:   `tick(events)` is called after each poll that brought events, a doorbell or the deadline, or that used up
 *          a window block. Frames that wait for a new block continue in the flush. A connection gets one receive
 *          a tick. The callback ends with exactly one `flush`, which may also be called outside a tick.
 * Time:    timeouts are checked once a second at most, and only when one is due. No connection has a timer.
 * Errors:  the constructor and `add` throw `{ code, errno }`. A socket's errors are reported by EVENT_CLOSED.
 */
export interface Reactor {
  /**
   * Takes ownership of a connected stream socket's file descriptor, and closes it if it throws. Sets non-blocking mode
   * and TCP_NODELAY. Returns the connection's number.
   */
  add(descriptor: number, flags?: number): number
  /**
   * Opens a connection to a numeric address (IPv4 or IPv6), and returns its number at once. Its rows are carried out
   * once it is established; if that fails, EVENT_CLOSED has the errno. Its frames are responses, so the key of
   * EVENT_NEED is a correlation id. It is trusted, as after SEND_TRUST. Throws `{ code, errno }` if no socket can be
   * created.
   */
  connect(address: string, port: number): number
  /**
   * Carries out the first `sendCount` rows of `sends`, then arms the deadline: `tick` is called `waitMs` from now at
   * the latest (or WAIT_UNCHANGED, WAIT_NONE). Returns how many rows it wrote to `events` from the start (EVENT_SENT,
   * EVENT_CLOSED), for the caller to handle now: they are not repeated in a tick.
   */
  flush(sendCount: number, waitMs: number): number
  /** Has `tick` called soon, also during a tick. It does nothing after `close`. */
  wake(): void
  /** The descriptor that other threads ring with `ringDoorbell` to have `tick` called (the stand-in has none: -1). */
  readonly doorbell: number
  /**
   * Detaches a connection between two frames: returns its file descriptor, which the caller then owns, and frees its
   * number. Returns -1 and changes nothing while a frame is partial, a response is unsent, or events wait for room.
   * So it does while a TLS connection has buffered bytes; otherwise its TLS state goes with the descriptor.
   * Call it after the flush, not within a poll's events. The stand-in has one shard, and always returns -1.
   */
  release(connection: number): number
  /** The remote address and port, as text for a log line; empty for a free number. */
  peer(connection: number): string
  /**
   * Closes every socket, releases the holds of the window and of partial frames, and stops polling. No more events
   * come, and outstanding tokens are void. The doorbell must not be rung afterwards. Safe to call twice.
   */
  close(): void
}
export type OnTick = (eventCount: number) => void

// ---------------------------------------------------------------------------------------------------------------
// Acceptor: listening sockets, on the control thread.

/**
 * Listens without keeping its thread alive, and passes accepted sockets to its callback as `(descriptor, listener,
 * address)`. `listener` is the argument of `listen`, and `address` the remote address without its port. The callee owns
 * the file descriptor. When the process runs out of them (EMFILE), accepting backs off for 100 ms, and the connection
 * waits in the backlog.
 */
export interface Acceptor {
  /**
   * Binds a numeric address (IPv4 or IPv6) with SO_REUSEADDR; port 0 picks one. Returns the bound port. Throws
   * `{ code, errno }`. The stand-in returns a promise, because node:net binds asynchronously.
   */
  listen(listener: number, address: string, port: number, backlog: number): number | Promise<number>
  /** Accepts nothing for `ms`. New connections wait in the backlog meanwhile. */
  pause(ms: number): void
  close(): void
}
export type OnAccepted = (descriptor: number, listener: number, address: string) => void

// ---------------------------------------------------------------------------------------------------------------
// Batches. A run is a contiguous sequence of record batches, such as one partition's records in a request.

/** Words of one row of `runs`: arena, offset, length, most batches to accept (the low 16 bits) and flags. */
export const RUN_WORDS = 4
export const RUN_BATCHES_MAX_MASK = 0xffff
/**
 * Flag of a run: it comes from a log of the cluster (replay, replication), not from a client. These are then valid:
 * control batches, a base offset other than 0, gaps in the offset deltas and empty batches (compaction), a producer id
 * without a sequence, a transactional batch without a producer id, an empty run.
 */
export const RUN_FROM_LOG = 1 << 16
/** Flag of a run: compressed batches are decompressed, within the validator's limit, and their records validated. */
export const RUN_DECOMPRESS = 1 << 17
/**
 * These two bits are the id of a hash of base/model/key-hashes.ts. In the flags of a run they ask for its keys to be
 * hashed. In BATCH_FLAGS they say that this was done.
 */
export const KEY_HASH_SHIFT = 18
export const KEY_HASH_MASK = 3 << KEY_HASH_SHIFT
/** Flag of a run: it asks for BATCH_KEY_SCHEMA_ID and BATCH_VALUE_SCHEMA_ID. */
export const RUN_SCHEMA_IDS = 1 << 20
/**
 * Words of one row of `runResults`: status, number of valid batches, the first one's row in `batches`, and where
 * validation stopped. That is the arena offset of the invalid or first omitted batch, or the run's end if it is OK.
 */
export const RUN_RESULT_WORDS = 4

/**
 * Statuses of a run. A client's run that is not OK is rejected as a whole. Replay may use the valid batches before the
 * error.
 */
export const RUN_OK = 0
/** The batch is truncated, has a wrong length, or has a header field out of range (compression codec). */
export const RUN_CORRUPT = 1
/** The CRC-32C of attributes..end differs. */
export const RUN_BAD_CRC = 2
/** A magic other than 2. */
export const RUN_BAD_MAGIC = 3
/**
 * The batch is well-formed but breaks a rule: no batch, a wrong record count, offset deltas other than 0..n-1, a record
 * that overruns or does not fill its length. From a client also: a control batch, a base offset other than 0, a
 * producer id without a sequence, a transactional batch without a producer id.
 */
export const RUN_INVALID_RECORD = 4
/** The run has more batches than it may. */
export const RUN_TOO_MANY = 5
/** `batches` is full. Validate the rest in another call, from where this one stopped. */
export const RUN_TABLE_FULL = 6
/** The decompressed records exceed `decompressedBytesMax`. A `BatchDecompressor` rejects such a batch. */
export const RUN_TOO_LONG = 7

/** Words of one row of `batches`. */
export const BATCH_WORDS = 23
export const BATCH_OFFSET = 0 // the arena offset of the batch's first byte
export const BATCH_LENGTH = 1 // including the 12 bytes that its length field does not count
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
 * 64-bit, low word first: the smallest timestamp other than -1, or -1 if there is none. Both timestamps are clamped to
 * ±2^52.
 */
export const BATCH_MIN_TIMESTAMP = 16
/** The bytes of the longest record after its length field, or 0 unless the batch was decompressed. */
export const BATCH_DECOMPRESSED_RECORD_MAX = 18
/** Both are unsigned, and are those of a `KeySpread`. They are 0 without BATCH_HAS_HASHED_KEY. */
export const BATCH_KEY_FIRST = 19
export const BATCH_KEY_STRIDE = 20
/**
 * The schema id that all keys, or all values, begin with, apart from nulls. It is 0 if there is none, if a header may
 * have another, or if the records were not read for it. Hashed keys are not, and the stand-in reads none.
 */
export const BATCH_KEY_SCHEMA_ID = 21
export const BATCH_VALUE_SCHEMA_ID = 22

/** Bit of BATCH_FLAGS: a record has a null key. */
export const BATCH_HAS_NULL_KEY = 1
/**
 * Bit of BATCH_FLAGS: the max timestamp in a client's batch header is not the largest of its records. The row has the
 * right one.
 */
export const BATCH_HAS_LATER_RECORD = 2
/**
 * Bit of BATCH_FLAGS: the batch is compressed and was not decompressed. Null keys are unknown then, and the timestamps
 * come from the header, taking the base timestamp for the first record's.
 */
export const BATCH_IS_UNCHECKED = 4
/** Bit of BATCH_FLAGS: the keys were hashed, and at least one of them decides its record's partition. */
export const BATCH_HAS_HASHED_KEY = 8

/**
 * Validates runs of record batches (format v2) in place, record by record. With RUN_DECOMPRESS it decompresses
 * compressed ones, up to `decompressedBytesMax` of records. Words that hold an offset or a length are unsigned
 * (`>>> 0`).
 *
 * Order:  a batch is checked for 61 bytes, length, magic, CRC, codec, counts and client rules, and records, in this
 *         order. The first error is the run's status. Runs are independent, except for the room in `batches`.
 * Errors: throws RangeError for a run outside of its arena, or tables that are too short.
 */
export interface BatchValidator {
  validate(runs: Int32Array, runCount: number, runResults: Int32Array, batches: Int32Array): void
}

/** The number of batches that a decompressor holds at a time. */
export const DECOMPRESSOR_SLOTS = 256
/**
 * Words of `DecompressorTables.progress`: the number of completed batches, which wraps, and whether the doorbell has
 * rung.
 */
export const DECOMPRESSOR_DONE = 0
export const DECOMPRESSOR_RUNG = 1
/** The kernel's id of the thread, which it stores before its first batch. */
export const DECOMPRESSOR_THREAD_ID = 2
export const DECOMPRESSOR_WORDS = 3

/**
 * The tables are in shared memory. The n-th batch has row `n % DECOMPRESSOR_SLOTS` of both, as
 * `BatchValidator.validate` fills them.
 */
export interface DecompressorTables {
  readonly progress: Int32Array
  readonly results: Int32Array
  readonly rows: Int32Array
}

/**
 * One thread that decompresses and validates clients' batches, in the order of submission. The first batch starts it.
 *
 * Thread:   submit from the one that created it. Clear DECOMPRESSOR_RUNG before reading DECOMPRESSOR_DONE: the doorbell
 *           rings once after each clearing.
 * Memory:   from `submit` to DECOMPRESSOR_DONE, the batch's bytes and its rows belong to the thread.
 * Errors:   `submit` throws RangeError for a batch outside of its arena. At most DECOMPRESSOR_SLOTS may be in flight.
 */
export interface BatchDecompressor {
  /** `runFlags` may have the bits of KEY_HASH_MASK and RUN_SCHEMA_IDS. Others are ignored. */
  submit(arena: number, offset: number, length: number, runFlags: number): void
  /** Waits for the batch in progress, and drops the others. Safe to call twice. */
  close(): void
}

// ---------------------------------------------------------------------------------------------------------------

/** A name is looked up again when it is requested this long after its last lookup ended. */
export const NAME_REFRESH_MS = 250
/** Beyond this many names, the one that was looked up longest ago is evicted. */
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

/** The interface of both implementations. `src/base/native/load.ts` picks one. */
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
  /** `decompressedBytesMax` limits the decompressed records of a batch, for RUN_DECOMPRESS. */
  createBatchValidator(arenas: readonly ArenaBytes[], decompressedBytesMax: number): BatchValidator
  /** Returns null if the implementation cannot decompress batches. */
  createBatchDecompressor(
    arenas: readonly ArenaBytes[],
    tables: DecompressorTables,
    doorbell: number,
    decompressedBytesMax: number,
  ): BatchDecompressor | null
  /** The stand-in returns null, and the cleaner then uses its own loop. */
  createRecordSieve(): RecordSieve | null
  /** The unsigned CRC-32C (Castagnoli) of `bytes[offset, offset + length)`, continuing from `seed` (0 to start). */
  crc32c(bytes: Uint8Array, offset: number, length: number, seed: number): number
  /** Makes the doorbell's reactor tick soon. Any thread may call it. */
  ringDoorbell(doorbell: number): void
  /** Pins the calling thread to one CPU. Throws `{ code, errno }`. */
  pinThread(cpu: number): void
  /** Lets the calling thread run on every CPU that the main thread may, whatever pin it has inherited. */
  unpinThread(): void
  /** Gives the pages of `bytes` back to the kernel, and the allocator's free ones. No thread may need their content. */
  releaseMemory(bytes: Uint8Array): void
  /** Sets the calling thread's name in `top -H` and /proc: 1 to 15 bytes. */
  nameThread(name: string): void
  /**
   * Locks the whole file until its file descriptor, which must be open for writing, is closed. Throws `{ code, errno,
   * syscall }`, with EAGAIN if another process has the lock.
   */
  lockFile(descriptor: number): void
  /** Drops the file's clean pages from the page cache. The stand-in cannot. Throws `{ code, errno, syscall }`. */
  evictFile(descriptor: number): void
  /**
   * Returns the least multiple of 4 KiB in which a file that was opened with O_DIRECT can be read and written, or 0 if
   * that is more than 64 KiB. It reads from the file, which must have 128 KiB.
   */
  directUnitOf(descriptor: number): number
  /** Makes a connection within the process. Throws `{ code, errno, syscall }`. */
  socketPair(): SocketPair
  /**
   * Whether the file has no name, and is open nowhere else. False if that is unknown, as in the stand-in. Also false
   * with pages above 4 KiB, where a socket may share a folio of more than 2 MiB with the file.
   */
  isAbandoned(descriptor: number): boolean
  /**
   * Reads a range of batches on another thread, up to the file's end. `headers` has the first 61 bytes of each batch.
   * It is null in the stand-in.
   */
  readonly scanFile:
    | ((
        descriptor: number,
        position: number,
        length: number,
      ) => Promise<{ length: number; crc: number; headers: Buffer }>)
    | null
  readonly resolveName: ResolveName
  /** It is null where only Node's threads can make file calls. */
  readonly createFileThreads: ((threadsMax: number, onDone: OnFileDone) => FileThreads) | null
  /** A handshake that takes longer than `timeoutMs` fails. */
  createHandshaker(timeoutMs: number, onHandshake: OnHandshake): Handshaker
  /** Leaves a text for the thread that gets this socket next. It replaces an earlier one. */
  attachNote(descriptor: number, note: string): void
  /** Returns and removes the note of a socket; empty if it has none. */
  takeNote(descriptor: number): string
}

export interface SocketPair {
  readonly client: Duplex
  /** The other end, for `Reactor.add`. */
  readonly descriptor: number
}
