// Declares what tests use of build-load.mjs.
export function buildLoad(): Readonly<Record<'load' | 'nullBroker' | 'syncLoop' | 'writeLoop', string>>
