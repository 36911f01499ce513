// The fastest library of each format, in its fastest ordinary use, with Confluent's framing.
//
//   libraries[format]({ schema, id, require }) → { encode(value), decode(bytes), timestampOf(ms), nativeOf(json) }
//
// Values are put into a library's own forms before anything is measured.

const HEADER_BYTES = 5

export const libraries = { avro, protobuf, json }

function avro({ schema, id, require }) {
  const type = require('avsc').Type.forSchema(JSON.parse(schema))
  const header = headerOf(id)
  return {
    encode: (value) => Buffer.concat([header, type.toBuffer(value)]),
    decode: (bytes) => type.decode(checked(bytes, id), HEADER_BYTES).value,
    timestampOf: (ms) => ms,
  }
}

function protobuf({ schema, id, require }) {
  const { common, parse, Root, Writer } = require('protobufjs')
  const root = Root.fromJSON(common.get('google/protobuf/timestamp.proto'))
  const type = parse(schema, root, { keepCase: true }).root.resolveAll().lookupType('Value')
  const swappedId = headerOf(id).readUInt32LE(1)
  return {
    // The writer takes the header too, which saves a copy. The last zero stands for the file's first message.
    encode: (value) => type.encode(value, Writer.create().uint32(0).fixed32(swappedId).uint32(0)).finish(),
    decode: (bytes) => type.decode(checked(bytes, id).subarray(HEADER_BYTES + 1)),
    timestampOf: (ms) => ({ seconds: Math.floor(ms / 1000), nanos: (ms % 1000) * 1e6 }),
    nativeOf: (value) => type.fromObject(value),
  }
}

function json({ schema, id, require }) {
  const { Ajv } = require('ajv')
  const validate = new Ajv().compile(JSON.parse(schema))
  const room = '\0'.repeat(HEADER_BYTES)
  return {
    encode(value) {
      if (!validate(value)) throw new Error(JSON.stringify(validate.errors))
      const bytes = Buffer.from(room + JSON.stringify(value))
      bytes.writeInt32BE(id, 1)
      return bytes
    },
    // millrace does not validate what it reads, so neither does its peer.
    decode: (bytes) => JSON.parse(checked(bytes, id).toString('utf8', HEADER_BYTES)),
  }
}

function headerOf(id) {
  const header = Buffer.alloc(HEADER_BYTES)
  header.writeInt32BE(id, 1)
  return header
}

function checked(bytes, id) {
  if (bytes[0] !== 0 || bytes.readInt32BE(1) !== id) throw new Error(`a value lacks the schema id ${id}`)
  return bytes
}
