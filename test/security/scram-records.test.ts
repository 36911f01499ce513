import { expect, test } from 'vitest'
import { parseScramCredential } from '../../src/security/scram-credentials.ts'
import { scramRecord, scramUsers } from '../../src/security/scram-records.ts'
import type { KeptRecord } from '../../src/wire/metadata-record.ts'
import { Writer } from '../../src/wire/writer.ts'

const credential = (text: string) => scramRecord(parseScramCredential(text, (count) => new Uint8Array(count)))
const kept = (key: number, write: (writer: Writer) => void): KeptRecord => {
  const writer = new Writer()
  write(writer)
  return { type: 'KeptRecord', key, version: 0, fields: writer.written().slice() }
}

test('the last record for each user and mechanism counts, and other records are ignored', () => {
  const removal = kept(22, (writer) => {
    writer.writeString('bob', true)
    writer.writeInt8(1)
    writer.writeUnsignedVarint(0)
  })
  const records = [
    credential('SCRAM-SHA-256=[name=alice,password=a]'),
    credential('SCRAM-SHA-256=[name=bob,password=b]'),
    kept(14, (writer) => writer.writeInt8(1)),
    credential('SCRAM-SHA-512=[name=alice,password=a,iterations=5000]'),
    credential('SCRAM-SHA-256=[name=alice,password=a,iterations=6000]'),
    removal,
  ]
  const alice = new Map([
    [1, 6000],
    [2, 5000],
  ])
  expect(scramUsers(records)).toEqual(new Map([['alice', alice]]))
})
