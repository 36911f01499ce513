import { describe, expect, test } from 'vitest'
import type { Caller } from '../../../src/base/model/caller.ts'
import { Reader } from '../../../src/base/wire/reader.ts'
import { RequestHeader, readRequestHeader, writeRequestHeader } from '../../../src/base/wire/request-header.ts'
import { Writer } from '../../../src/base/wire/writer.ts'
import { Session } from '../../../src/cluster/security/session.ts'

class Client {
  readonly session = new Session('INSIDE', '10.0.0.7')

  send(clientId: string | null, budgetBytes = 1 << 20): Caller {
    const writer = new Writer()
    const header = new RequestHeader()
    header.clientId = clientId
    writeRequestHeader(writer, 1, header)
    const bytes = writer.written().slice()
    const reader = new Reader()
    reader.reset(bytes, new DataView(bytes.buffer), 0, bytes.length, budgetBytes)
    readRequestHeader(reader, header)
    return this.session.callerOf(reader, header)
  }
}

describe('the caller of a connection', () => {
  test('names the principal, client id, host and listener', () => {
    expect(new Client().send('shop')).toEqual({
      principal: 'User:ANONYMOUS',
      clientId: 'shop',
      clientHost: '/10.0.0.7',
      listenerName: 'INSIDE',
    })
  })

  test('is one object for all requests, whose client id is not decoded again', () => {
    for (const clientId of ['shop', 'ein Geschäft', '', null]) {
      const client = new Client()
      const caller = client.send(clientId)
      expect(client.send(clientId, 0), `${clientId}`).toBe(caller)
    }
  })

  test('is replaced when the client changes its id, as a proxy does', () => {
    const client = new Client()
    const first = client.send('shop')
    expect(client.send('shoq').clientId).toBe('shoq')
    expect(client.send('shop')).toEqual(first)
    expect(client.send(null).clientId).toBe('')
  })

  test('is not cached if its client id is very long', () => {
    const client = new Client()
    const long = 'x'.repeat(30_000)
    expect(client.send(long)).not.toBe(client.send(long))
    const known = client.send('shop')
    expect(client.send(long).clientId).toBe(long)
    expect(client.send('shop')).toBe(known)
  })

  test('has the principal that the connection has now', () => {
    const client = new Client()
    client.send('shop')
    client.session.principal = 'User:alice'
    expect(['shop', 'other'].map((id) => client.send(id).principal)).toEqual(['User:alice', 'User:alice'])
  })
})
