// The kinds of ring messages. The kind is word 0 of a message.
export const PRODUCE = 1
export const PRODUCE_RESPONSE = 2
export const FETCH = 3
export const FETCH_RESPONSE = 4
export const WATCH = 5
export const WATCH_RESPONSE = 6
export const CANCEL = 7
export const OWNER_CALL = 8
export const OWNER_RESULT = 9
export const ACCEPTED = 10
export const RELIEVE = 11
export const COORDINATOR_REQUEST = 12
export const COORDINATOR_RESPONSE = 13
export const COORDINATOR_CANCEL = 14
export const WRITE_MARKER = 15
export const WRITE_MARKER_RESPONSE = 16
export const CALL = 17
