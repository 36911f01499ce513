// Provides the symbol of `await using`, for classes that must be closed.
declare global {
  interface SymbolConstructor {
    /** Newer TypeScript libraries declare this too. */
    readonly asyncDispose: unique symbol
  }
}

/**
 * Only Node's main realm is sure to have the symbol. Compilers of `await using` fall back to the registered one, as
 * this does.
 */
export const asyncDispose: typeof Symbol.asyncDispose =
  Symbol.asyncDispose ?? (Symbol.for('Symbol.asyncDispose') as typeof Symbol.asyncDispose)
