/** Reads from a stack trace where a program has called Distri, so that a message can name that line. */

/** A frame of a stack trace. A built-in function, such as `Array.map`, has only a name. */
export interface CallSite {
  readonly name: string
  /** A path or a URL, with its query if it has one. */
  readonly file?: string
  readonly line: number
  readonly column: number
}

/** The frames of `error`, innermost first. None, unless the runtime writes them as V8 does. */
export const callSitesOf = ({ stack = "" }: Error): ReadonlyArray<CallSite> =>
  Array.from(stack.matchAll(/^ +at (?:(.*?) \((.*)\)|(.*))$/gm), ([, name = "", inner, bare]) => {
    const [, file, line = 0, column = 0] = /^(.*):(\d+):(\d+)$/.exec(inner ?? bare!) ?? []
    return { name, ...(file && { file }), line: Number(line), column: Number(column) }
  })

/** Without the query, by which `distri dev` imports a module again. */
export const pathOf = (file: string): string =>
  file.startsWith("file://")
    ? decodeURIComponent(file.replace(/^file:\/\/(\/(?=\w:))?|\?.*/g, ""))
    : file

/** Such as `/shop/handlers.ts:12`. */
export const placeOf = ({ file = "", line }: CallSite): string => `${pathOf(file)}:${line}`
