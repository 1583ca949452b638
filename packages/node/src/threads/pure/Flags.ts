/**
 * Decides which flags of Node.js a worker process inherits, from the command line and from `NODE_OPTIONS` (TH19).
 *
 * A preload may be a loader or a polyfill that the handlers need, or may open a port. So it runs only on the handlers'
 * thread, where `isMainThread` is false, exactly as with `isolation: "thread"`. The flags of the permission model are
 * inherited, because a worker must not have more rights than its node.
 */

export interface InheritedFlags {
  /** The command line of the worker process, which gets no `NODE_OPTIONS`. */
  readonly ofProcess: ReadonlyArray<string>
  /** The preloads, as the `NODE_OPTIONS` of the handlers' thread. */
  readonly preloads: string
  /** What the handlers see, and pass on to the processes that they fork. */
  readonly execArgv: Array<string>
  readonly nodeOptions: string
}

/** These select the main program, open a port, or have already had their effect on the environment. */
const ownFlag =
  /^(?:-(?:e|p|pe|i)$|--(?:eval|print|interactive|input-type|entry-url|inspect|debug|watch|test|env-file|experimental-(?:test-coverage|test-isolation|\w+-inspection|inspector)))/
/** These would override the worker's memory limit. */
const heapFlag = /^--?(?:max|min|initial)-(?:old-space|semi-space|heap)-size/
const preloadFlag = /^(?:-r|--(?:require|import|loader|experimental-loader))(?:=|$)/

/** A flag with the words that follow it, which are its value. */
type Flag = ReadonlyArray<string>

export const inheritedFlags = (
  execArgv: ReadonlyArray<string>,
  nodeOptions = ""
): InheritedFlags => {
  const [fromEnvironment, fromCommand] = [keptOf(wordsOf(nodeOptions)), keptOf(execArgv)]
  const all = [...fromEnvironment, ...fromCommand]
  return {
    ofProcess: all.filter((flag) => !matches(preloadFlag, flag)).flat(),
    preloads: toNodeOptions(all.filter((flag) => matches(preloadFlag, flag))),
    execArgv: fromCommand.flat(),
    nodeOptions: toNodeOptions(fromEnvironment)
  }
}

/** Node.js does not reveal the options of a configuration file, so each worker process reads that file itself. */
export const hasConfigFile = ({ ofProcess }: InheritedFlags): boolean =>
  ofProcess.some((word) => matches(/^--experimental-(?:default-)?config-file/, [word]))

const matches = (pattern: RegExp, [name]: Flag) => pattern.test(name!.replaceAll("_", "-"))

const keptOf = (words: ReadonlyArray<string>): ReadonlyArray<Flag> => {
  const flags: Array<Array<string>> = []
  for (const word of words)
    if (word.startsWith("-")) flags.push([word])
    else flags.at(-1)?.push(word)
  return flags.filter((flag) => !matches(ownFlag, flag) && !matches(heapFlag, flag))
}

/** As in Node.js, spaces separate words, except in double quotes, where a backslash escapes. */
const wordsOf = (nodeOptions: string) =>
  (nodeOptions.match(/(?:[^ "]|"(?:\\.|[^\\"])*")+/g) ?? []).map((word) =>
    word.replace(/"((?:\\.|[^\\"])*)"/g, (_, text: string) => text.replace(/\\(.)/g, "$1"))
  )

const toNodeOptions = (flags: ReadonlyArray<Flag>) =>
  flags
    .flat()
    .map((word) => (/[ "]/.test(word) ? `"${word.replace(/["\\]/g, "\\$&")}"` : word))
    .join(" ")
