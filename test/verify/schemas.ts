// Does the schema registry work with real clients, agree with Apache Avro, and keep its ids under races and kills?
//
//   npm run verify -- schemas [--only clients,avro,…] [--small]     needs a JDK, Maven, Go, Python and protoc
//
//   clients  four clients register each format with a reference, evolve it, and read what the others wrote
//   avro     4,000 generated pairs get the verdicts and the printed form of Apache Avro's Java library
//   protos   the .proto files of googleapis and OpenTelemetry are registered, and found in the forms that serializers
//            send
//   race     300 registrations at once on three hosts, with a kill; then compaction, a restart, and a dead majority
//   scale    50,000 schemas: the time and the memory of a start, lookups by id, and the latency of producers meanwhile
//   ready    a test's broker with a registry starts promptly, and leaves nothing behind
import { runParts } from './lib/parts.ts'
import { type Report, verify } from './lib/verify.ts'
import { avro } from './schemas/avro.ts'
import { clients } from './schemas/clients.ts'
import { protos } from './schemas/protos.ts'
import { race } from './schemas/race.ts'
import { ready, scale } from './schemas/scale.ts'

await verify('schemas', { only: { type: 'string' } }, ({ only, small }, report) => {
  const parts = {
    clients,
    avro: (report: Report) => avro(report, small ? 400 : 4000),
    protos,
    race,
    scale: (report: Report) => scale(report, small ? 2000 : 50_000),
    ready,
  }
  return runParts(parts, only ?? (small ? 'clients,avro,protos' : undefined), report)
})
