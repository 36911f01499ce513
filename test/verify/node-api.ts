// The Node API as services run it: under kills, with a backlog, beside other clients, and from a packed tarball
// under bundlers and frameworks.
//
//   npm run verify -- node-api [--small] [--seed N]
//     [--only kills,handlers,deployments,memory,peers,package,toolchains,runtimes,frameworks,service]
//
// It needs Debian's postgresql, kcat and Java.

import { runParts } from './lib/parts.ts'
import { SEED_OPTION, verify } from './lib/verify.ts'
import { deployments } from './node-api/deployments.ts'
import { exampleService } from './node-api/example-service.ts'
import { frameworks } from './node-api/frameworks.ts'
import { handlers } from './node-api/handlers.ts'
import { kills } from './node-api/kills.ts'
import { memory } from './node-api/memory.ts'
import { packed } from './node-api/packed.ts'
import { peers } from './node-api/peers.ts'
import { runtimes } from './node-api/runtimes.ts'
import { toolchains } from './node-api/toolchains.ts'

await verify('node-api', { only: { type: 'string' }, seed: SEED_OPTION }, ({ only, small, seed }, report) =>
  runParts(
    {
      kills: (each) => kills(each, small, Number(seed)),
      handlers: (each) => handlers(each, small, Number(seed)),
      deployments: (each) => deployments(each, small, Number(seed)),
      memory: (each) => memory(each, small),
      peers,
      package: packed,
      toolchains,
      runtimes,
      frameworks,
      service: (each) => exampleService(each, small),
    },
    only,
    report,
  ),
)
