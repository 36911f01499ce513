// The broker that `millrace start` runs. It is bundled as a separate program, which loads while the shard threads load
// theirs.
export { startBroker } from '../../server/broker/broker.ts'
