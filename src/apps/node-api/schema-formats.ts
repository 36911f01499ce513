// Imports the formats together with their libraries, so that a program's bundler includes those. schemas.ts loads it on
// first use.
import * as protobuf from '@bufbuild/protobuf'
import * as textFormat from '@bufbuild/protobuf/txtpb'
import * as wellKnown from '@bufbuild/protobuf/wkt'
import { provideLibrary } from '../../base/lib/libraries.ts'

export { RecordCodecs } from '../../services/registry/record-codecs.ts'

provideLibrary('@bufbuild/protobuf', protobuf)
provideLibrary('@bufbuild/protobuf/txtpb', textFormat)
provideLibrary('@bufbuild/protobuf/wkt', wellKnown)
