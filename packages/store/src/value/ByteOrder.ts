/** Typed arrays have the CPU's byte order, so code that views bytes as larger numbers must check that order. */

/** Whether words in memory have their lowest byte first, as on nearly every machine. */
export const isLittleEndian = new Uint8Array(Int32Array.of(1).buffer)[0] === 1
