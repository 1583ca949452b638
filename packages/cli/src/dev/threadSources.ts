/**
 * Gives the threads of `Threads.layer` the project's modules as the running program has read them (DA21).
 *
 * A thread imports its module when it starts. By then the files may hold a program that has been rejected.
 */
import type { ModuleSource } from "node:module"
import { setEnvironmentData } from "node:worker_threads"

/** By URL, without a generation. */
export type Sources = Map<string, ModuleSource>

const key = "@distri/cli/dev/threadSources"

/** A pool that is built later reads the key, and gives each of its threads a copy. */
export const shareSources = (sources: Sources): void => setEnvironmentData(key, sources)
