// Registers public .proto files in each form that clients send, and looks each up in every form.
//
// Confluent's Java client is not on Maven Central. Its text is made here from protoc's descriptor, with what sets it
// apart: full type names, options as the descriptor has them, written-out map entries, and oneofs behind the other
// fields.
import { readdirSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { clone, createFileRegistry, fromBinary, type Registry, toBinary } from '@bufbuild/protobuf'
import { FileDescriptorProtoSchema, FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt'
import { jarsOf } from '../../../scripts/clients/lib/java.ts'
import { type File, messagesOf, oneofOf } from '../../../src/services/registry/protobuf/descriptors.ts'
import { optionsOf } from '../../../src/services/registry/protobuf/options.ts'
import { Printer } from '../../../src/services/registry/protobuf/print.ts'
import { cached, install } from '../../kit/cache.ts'
import { millracePackage, Rest } from '../../services/registry/rest.ts'
import { listed } from '../lib/parts.ts'
import { type Report, requirePrograms } from '../lib/verify.ts'

const GOOGLE = '6.0.1'
const TELEMETRY = '1.11.0-alpha'
const WANTED = /^(google\/(api|rpc|type|pubsub|logging)|opentelemetry)\/.*\.proto$/
/** Java's serializer sends no references for these. */
const BUILT_IN = /^google\/(protobuf|type)\//

export async function protos({ check }: Report): Promise<void> {
  requirePrograms('protoc', 'mvn', 'jar')
  const folder = cached(`public-protos-${GOOGLE}-${TELEMETRY}`, download)
  const set = fromBinary(FileDescriptorSetSchema, readFileSync(join(folder, 'descriptors')))
  const registry = createFileRegistry(set)
  const problems = [] as string[]
  const broker = await millracePackage.Broker.start({ memory: true, schemaRegistry: true })
  const rest = new Rest(broker.schemaRegistryUrl)
  try {
    for (const file of set.file.filter(({ name }) => !name.startsWith('google/protobuf/'))) {
      const references = file.dependency.flatMap((name) =>
        BUILT_IN.test(name) ? [] : { name, subject: `text/${name}`, version: 1 },
      )
      const more = { schemaType: 'PROTOBUF', references }
      const forms = Object.entries({
        text: readFileSync(join(folder, file.name), 'utf8'),
        java: javaText(file, registry),
        descriptor: Buffer.from(toBinary(FileDescriptorProtoSchema, file)).toString('base64'),
      })
      for (const [stored, text] of forms) {
        const subject = `${stored}/${file.name}`
        const { id, message } = await rest.register(subject, text, more)
        for (const [sent, schema] of forms) {
          const found = await rest.call(`POST /subjects/${encodeURIComponent(subject)}`, { schema, ...more })
          if (id === undefined || found.id !== id) problems.push(`${subject} by ${sent}: ${message ?? found.message}`)
        }
      }
    }
  } finally {
    await broker.close()
  }
  const count = set.file.filter(({ name }) => WANTED.test(name)).length
  check(
    count > 0 && problems.length === 0,
    `${count} files and their imports, in three forms: ${problems.length} lookups fail${listed(problems)}`,
  )
}

function download(cwd: string): void {
  install(['npm', 'pack', `google-proto-files@${GOOGLE}`, '--silent'], { cwd })
  install(['tar', 'xzf', `google-proto-files-${GOOGLE}.tgz`, '--strip-components=1', 'package/google'], { cwd })
  const jars = dirname(jarsOf([`io.opentelemetry.proto:opentelemetry-proto:${TELEMETRY}`]))
  install(['jar', 'xf', join(jars, `opentelemetry-proto-${TELEMETRY}.jar`), 'opentelemetry'], { cwd })
  const paths = readdirSync(cwd, { recursive: true, encoding: 'utf8' }).filter((path) => WANTED.test(path))
  install(['protoc', '--include_imports', '-odescriptors', ...paths], { cwd })
}

function javaText(original: File, registry: Registry): string {
  const file = clone(FileDescriptorProtoSchema, original)
  const messages = messagesOf(file).map(({ message }) => message)
  for (const { field } of messages) field.sort((a, b) => oneofOf(a) - oneofOf(b))
  return new Printer(file, (element) => optionsOf(element, registry), { writtenOut: new Set(messages) }).print()
}
