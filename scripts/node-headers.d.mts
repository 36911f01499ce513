// Declares what TypeScript programs use of node-headers.mjs.
export function nodeHeaderPrefix(): string
