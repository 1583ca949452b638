/** Begins the idempotency key of a batch whose deleted documents a bulk load will add again. Part of the wire format. */
export const swapKeyPrefix = "distri-swap/"
