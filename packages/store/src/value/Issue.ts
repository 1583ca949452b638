/**
 * A validation error, with the path of the invalid value, such as `address.lines[2]`.
 *
 * An issue can become part of a command's result, which the database stores. So field names are truncated,
 * and lone surrogates in them are replaced.
 */

/** `path` is empty for the root value. `issue` is the message. @category models */
export interface Issue {
  readonly _tag: "Issue"
  readonly path: string
  readonly issue: string
}

/** @category constructors */
export const make = (message: string, path = ""): Issue => ({ _tag: "Issue", path, issue: message })

/** Prefixes the issue's path with a field name. @category combinators */
export const inField = (issue: Issue, name: string): Issue =>
  withPrefix(issue, name === "" ? '""' : truncate(name, nameMaxLength))

/** Prefixes the issue's path with an array index. @category combinators */
export const inItem = (issue: Issue, index: number): Issue => withPrefix(issue, `[${index}]`)

/** Truncates and quotes a name for an error message. @category getters */
export const quoteName = (name: string): string => JSON.stringify(truncate(name, nameMaxLength))

const nameMaxLength = 64
const pathMaxLength = 256

const withPrefix = ({ issue: message, path }: Issue, segment: string): Issue =>
  make(message, truncate(join(segment, path), pathMaxLength))

const join = (segment: string, rest: string) =>
  rest === "" || rest.startsWith("[") ? segment + rest : `${segment}.${rest}`

const truncate = (text: string, max: number) =>
  (text.length > max ? `${text.slice(0, max)}…` : text).toWellFormed()
