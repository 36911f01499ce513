/** The isolation_level of a consumer that skips open and aborted transactions. read_uncommitted is 0. */
export const READ_COMMITTED = 1
