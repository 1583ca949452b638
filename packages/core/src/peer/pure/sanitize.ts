/** Sanitizes strings from other processes before they are shown in a terminal. */

/** Control characters, lone surrogates, line separators, and bidirectional overrides. */
const unprintable = /[\p{Cc}\p{Cs}\u2028-\u202e\u2066-\u2069]/gu

/** Replaces unprintable characters with spaces, so the result is one line without escape sequences. */
export const sanitize = (text: string): string => text.replaceAll(unprintable, " ")
