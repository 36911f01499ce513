// A preload for every Node under Wine. Wine 8 does not know the option TCP_KEEPALIVE, so a socket that asks for
// keepalives before it has connected, as those of kafkajs do, fails with "connect UNKNOWN".
import { Socket } from 'node:net'

const { setKeepAlive } = Socket.prototype
Socket.prototype.setKeepAlive = function (...options) {
  return this.connecting ? this : setKeepAlive.apply(this, options)
}
