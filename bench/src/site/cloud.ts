/** A site on Distri: nodes with disks, each with a gateway in its process. */
import * as Cloud from "../log/Cloud.ts"
import * as Programs from "../programs.ts"
import type { Site } from "./Site.ts"

/** Starts the nodes of the contender at `moduleUrl`, which greet with the URL of their gateway. */
export const startCloudSite = async (moduleUrl: string) => {
  const nodes = await Cloud.start(Cloud.sizeOf(moduleUrl), "disk", {
    program: Cloud.programOf(moduleUrl)
  })
  const client = await Cloud.connect(nodes)
  const site: Site = {
    get ports() {
      return nodes.map(({ greeting }) => Number(new URL(String(greeting)).port))
    },
    stop: (at) => Programs.kill(nodes[at]!.child, "SIGTERM"),
    start: async (at) => {
      nodes[at] = await nodes[at]!.restart()
    },
    inspect: async () => ({ leader: await Cloud.leaderOf(client) })
  }
  return { client, site }
}
