import { randomBytes } from 'node:crypto'
import { expect, test } from 'vitest'
import { Frames } from '../../src/client/frames.ts'

const bodies = [0, 3, 20_000, 1, 70, 9000, 9000, 0].map((length) => randomBytes(length))
const stream = Buffer.concat(bodies.flatMap((body) => [Buffer.of(0, 0, body.length >> 8, body.length), body]))

test.each([1, 3, 4, 7, 11, 4096, 20_015, 65_536])('frames outlive a read buffer of %i bytes', (size) => {
  const frames = new Frames()
  const lent = Buffer.alloc(size)
  const taken = [] as Buffer[]
  for (let at = 0; at < stream.length; at += size)
    frames.takeLent(lent.subarray(0, stream.copy(lent, 0, at)), (frame) => taken.push(frame))
  lent.fill(0)
  expect(taken.map((frame, i) => frame.equals(bodies[i]!))).toEqual(bodies.map(() => true))
})

test('a length above the limit is refused', () => {
  expect(() => new Frames(255).takeLent(Buffer.of(0, 0, 1, 0), () => {})).toThrow('256 is not a valid frame length')
})
