// Steering and admin calls on three nodes.
import { afterAll } from 'vitest'
import { testAdmin } from './admin-suite.ts'
import { Cluster, connect, QUICK_GROUPS } from './package.ts'
import { testSteering } from './steering-suite.ts'

const cluster = await Cluster.start({ memory: true, settings: QUICK_GROUPS })
const log = await connect({ bootstrap: cluster.bootstrap })
afterAll(() => log.close().finally(() => cluster.close()))

testSteering(() => log)
testAdmin(() => log)
