/**
 * Gives the threads of `Threads.layer` the project's modules as the running program has read them (DA21).
 *
 * A thread imports its module when it starts. By then the files may hold a program that has been rejected.
 */
import { type ModuleSource, registerHooks } from "node:module"
import { getEnvironmentData, setEnvironmentData, workerData } from "node:worker_threads"

/** By URL, without a generation. */
export type Sources = Map<string, ModuleSource>

const key = "@distri/cli/dev/threadSources"

/** On the main thread. Each thread that starts later gets a copy. */
export const shareSources = (sources: Sources): void => setEnvironmentData(key, sources)

/** On a worker thread, before its first import. */
export const useSharedSources = (): void => {
  const sources = getEnvironmentData(key) as Sources | undefined
  if (sources === undefined || workerData?.distriThread === undefined) return
  registerHooks({
    load: (url, context, next) => {
      const loaded = next(url, context)
      const source = sources.get(url)
      return source === undefined ? loaded : { ...loaded, source }
    }
  })
}
