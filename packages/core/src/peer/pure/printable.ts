/** Control characters, half characters, line breaks, and overrides of the direction of text. */
const unprintable = /[\p{Cc}\p{Cs}\u2028-\u202e\u2066-\u2069]/gu

/** A text of another process as one line that cannot control a terminal. */
export const printable = (text: string): string => text.replaceAll(unprintable, " ")
