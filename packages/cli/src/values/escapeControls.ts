/** Control characters but the line feed, lone surrogates, line separators, and bidirectional overrides. */
const controls = /[^\P{Cc}\n]|[\p{Cs}\u2028-\u202e\u2066-\u2069]/gu

/**
 * Writes what a terminal would act on as `\u001b` (CM7). The reader still sees which text it was, and compact
 * JSON keeps its value.
 */
export const escapeControls = (text: string): string =>
  text.replaceAll(
    controls,
    (control) => `\\u${control.charCodeAt(0).toString(16).padStart(4, "0")}`
  )
