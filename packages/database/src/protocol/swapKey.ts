/** Begins the idempotency key of a batch whose deleted documents a bulk load will add again. Part of the wire format. */
export const swapKeyPrefix = "distri-swap/"

/** That of the first such batch of a swap, which a full database refuses. The others may overfill it. */
export const firstSwapKeyPrefix = `${swapKeyPrefix}first/`

/** Begins the idempotency key of a `CreateCollection` that yields to the node's declaration (BK5). A wire format. */
export const declaredKeyPrefix = "distri-declared/"

/** Ends the idempotency key of an operator's write that skips triggers on purpose (TG7). A wire format. */
export const uncheckedKeySuffix = "/unchecked"
