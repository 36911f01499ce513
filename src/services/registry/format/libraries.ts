// Loads each library of the formats on its first use.
import { requireLibrary } from '../../../base/lib/libraries.ts'

export function once<Value>(make: () => Value): () => Value {
  let made: Value | undefined
  return () => (made ??= make())
}

function library<Module>(name: string): () => Module {
  return once(() => requireLibrary<Module>(name))
}

export const protobuf = library<typeof import('@bufbuild/protobuf')>('@bufbuild/protobuf')
export const wellKnown = library<typeof import('@bufbuild/protobuf/wkt')>('@bufbuild/protobuf/wkt')
export const textFormat = library<typeof import('@bufbuild/protobuf/txtpb')>('@bufbuild/protobuf/txtpb')
