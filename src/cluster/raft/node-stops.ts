/** The node has stopped its part of the quorum, as in a shutdown. That is no fault of the request or of its sender. */
export class NodeStopsError extends Error {
  override name = 'NodeStopsError'

  constructor() {
    super('the node stops')
  }
}
