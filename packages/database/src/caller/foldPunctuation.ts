/**
 * Replaces typographic apostrophes, quotes and dashes with `'`, `"` and `-`, so that text from a phone or a
 * word processor equals text from a keyboard. Text search itself tells them apart: store the result in a
 * field for searching, and pass the operand of `$contains` or `$startsWith` through this too.
 *
 * Programs store the result, so it is the same in every release.
 *
 * @category combinators
 */
export const foldPunctuation = (text: string): string =>
  text.replace(apostrophes, "'").replace(quotes, '"').replace(dashes, "-")

/** Single quotes and primes, and the accents and modifier letters that people type for them. */
const apostrophes =
  /[`\u00b4\u02b9\u02bb-\u02bf\u0374\u1fef\u1ffd\u2018-\u201b\u2032\u2035\u2039\u203a\uff07\uff40]/g
const quotes = /[\u00ab\u00bb\u02ba\u201c-\u201f\u2033\u2036\uff02]/g
const dashes = /[\u2010-\u2015\u2212\uff0d]/g
