// XXH3 with 64 bits, seed 0 and the default secret: Kafka's hash of a group's topics.
//
// It follows the xxHash specification, which has one formula for each class of lengths. The libraries that have it are
// add-ons, or start asynchronously, and a group machine cannot wait. It runs when a topic changes, so BigInt is fast
// enough.

const PRIME32_1 = 0x9e3779b1n
const PRIME32_2 = 0x85ebca77n
const PRIME32_3 = 0xc2b2ae3dn
const PRIME64_1 = 0x9e3779b185ebca87n
const PRIME64_2 = 0xc2b2ae3d27d4eb4fn
const PRIME64_3 = 0x165667b19e3779f9n
const PRIME64_4 = 0x85ebca77c2b2ae63n
const PRIME64_5 = 0x27d4eb2f165667c5n
const PRIME_MIX_1 = 0x165667919e3779f9n
const PRIME_MIX_2 = 0x9fb21c651e98df25n

const SECRET = viewOf(
  Buffer.from(
    'b8fe6c3923a44bbe7c01812cf721ad1cded46de9839097db7240a4a4b7b3671f' +
      'cb79e64eccc0e578825ad07dccff7221b8084674f743248ee03590e6813a264c' +
      '3c2852bb91c300cb88d0658b1b532ea371644897a20df94e3819ef46a9deacd8' +
      'a8fa763fe39c343ff9dcbbc7c70b4f1d8a51e04bcdb45931c89f7ec9d9787364' +
      'eac5ac8334d3ebc3c581a0fffa1363eb170ddd51b7f0da49d316552629d4689e' +
      '2b16be587d47a1fc8ff8b8d17ad031ce45cb3a8f95160428afd7fbcabb4b407e',
    'hex',
  ),
)

const LANES = 8
const STRIPE_BYTES = 64
const STRIPES_PER_BLOCK = 16
/** Where the last stripe of the secret begins. */
const SECRET_END = SECRET.byteLength - STRIPE_BYTES

export function xxh3(bytes: Uint8Array): bigint {
  const input = viewOf(bytes)
  const { length } = bytes
  if (length === 0) return avalancheOfXxh64(read64(SECRET, 56) ^ read64(SECRET, 64))
  if (length <= 3) return hashUpTo3(input, length)
  if (length <= 8) return hashUpTo8(input, length)
  if (length <= 16) return hashUpTo16(input, length)
  if (length <= 128) return hashUpTo128(input, length)
  if (length <= 240) return hashUpTo240(input, length)
  return hashLong(input, length)
}

function hashUpTo3(input: DataView, length: number): bigint {
  const first = input.getUint8(0)
  const middle = input.getUint8(length >> 1)
  const last = input.getUint8(length - 1)
  const combined = (last | (length << 8) | (first << 16) | (middle << 24)) >>> 0
  return avalancheOfXxh64(BigInt(combined) ^ read32(SECRET, 0) ^ read32(SECRET, 4))
}

function hashUpTo8(input: DataView, length: number): bigint {
  const combined = (read32(input, 0) << 32n) | read32(input, length - 4)
  let value = combined ^ read64(SECRET, 8) ^ read64(SECRET, 16)
  value = wrap((value ^ rotate(value, 49n) ^ rotate(value, 24n)) * PRIME_MIX_2)
  value = wrap((value ^ ((value >> 35n) + BigInt(length))) * PRIME_MIX_2)
  return value ^ (value >> 28n)
}

function hashUpTo16(input: DataView, length: number): bigint {
  const low = read64(input, 0) ^ read64(SECRET, 24) ^ read64(SECRET, 32)
  const high = read64(input, length - 8) ^ read64(SECRET, 40) ^ read64(SECRET, 48)
  return avalanche(BigInt(length) + swapBytes(low) + high + foldedProduct(low, high))
}

/** It takes chunks of 16 bytes from both ends, until they meet. */
function hashUpTo128(input: DataView, length: number): bigint {
  let sum = BigInt(length) * PRIME64_1
  for (let at = 0; 2 * at < length; at += 16) {
    sum += mixChunk(input, at, 2 * at) + mixChunk(input, length - at - 16, 2 * at + 16)
  }
  return avalanche(sum)
}

function hashUpTo240(input: DataView, length: number): bigint {
  let sum = BigInt(length) * PRIME64_1
  for (let at = 0; at < 128; at += 16) sum += mixChunk(input, at, at)
  sum = avalanche(sum)
  for (let at = 128; at + 16 <= length; at += 16) sum += mixChunk(input, at, at - 128 + 3)
  return avalanche(sum + mixChunk(input, length - 16, 119))
}

function hashLong(input: DataView, length: number): bigint {
  // The array cuts what it stores to 64 bits.
  const lanes = BigUint64Array.of(
    PRIME32_3,
    PRIME64_1,
    PRIME64_2,
    PRIME64_3,
    PRIME64_4,
    PRIME32_2,
    PRIME64_5,
    PRIME32_1,
  )
  // The input's last 64 bytes always make a stripe of their own, which may overlap the one before.
  const stripeCount = Math.floor((length - 1) / STRIPE_BYTES)
  for (let stripe = 0; stripe < stripeCount; stripe++) {
    const inBlock = stripe % STRIPES_PER_BLOCK
    accumulate(lanes, input, stripe * STRIPE_BYTES, 8 * inBlock)
    if (inBlock === STRIPES_PER_BLOCK - 1) scramble(lanes)
  }
  accumulate(lanes, input, length - STRIPE_BYTES, SECRET_END - 7)

  const keyed = (lane: number) => lanes[lane]! ^ read64(SECRET, 11 + 8 * lane)
  let sum = BigInt(length) * PRIME64_1
  for (let lane = 0; lane < LANES; lane += 2) sum += foldedProduct(keyed(lane), keyed(lane + 1))
  return avalanche(sum)
}

function accumulate(lanes: BigUint64Array, input: DataView, at: number, secretAt: number): void {
  for (let lane = 0; lane < LANES; lane++) {
    const word = read64(input, at + 8 * lane)
    const keyed = word ^ read64(SECRET, secretAt + 8 * lane)
    lanes[lane ^ 1]! += word
    lanes[lane]! += (keyed & 0xffffffffn) * (keyed >> 32n)
  }
}

function scramble(lanes: BigUint64Array): void {
  for (let lane = 0; lane < LANES; lane++) {
    const value = lanes[lane]!
    lanes[lane] = (value ^ (value >> 47n) ^ read64(SECRET, SECRET_END + 8 * lane)) * PRIME32_1
  }
}

function mixChunk(input: DataView, at: number, secretAt: number): bigint {
  const low = read64(input, at) ^ read64(SECRET, secretAt)
  const high = read64(input, at + 8) ^ read64(SECRET, secretAt + 8)
  return foldedProduct(low, high)
}

/** Combines the two halves of a product of 128 bits. */
function foldedProduct(left: bigint, right: bigint): bigint {
  const product = left * right
  return wrap(product) ^ (product >> 64n)
}

/** `sum` may have more than 64 bits. */
function avalanche(sum: bigint): bigint {
  let value = wrap(sum)
  value = wrap((value ^ (value >> 37n)) * PRIME_MIX_1)
  return value ^ (value >> 32n)
}

function avalancheOfXxh64(start: bigint): bigint {
  let value = wrap((start ^ (start >> 33n)) * PRIME64_2)
  value = wrap((value ^ (value >> 29n)) * PRIME64_3)
  return value ^ (value >> 32n)
}

function rotate(value: bigint, bits: bigint): bigint {
  return wrap(value << bits) | (value >> (64n - bits))
}

function swapBytes(value: bigint): bigint {
  const view = new DataView(new ArrayBuffer(8))
  view.setBigUint64(0, value)
  return read64(view, 0)
}

function wrap(value: bigint): bigint {
  return BigInt.asUintN(64, value)
}

function read32(view: DataView, at: number): bigint {
  return BigInt(view.getUint32(at, true))
}

function read64(view: DataView, at: number): bigint {
  return view.getBigUint64(at, true)
}

function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
}
