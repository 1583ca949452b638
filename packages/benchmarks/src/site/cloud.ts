/** A site on Distri: three nodes with disks, each with a gateway in its process. */
import * as Cloud from "../log/Cloud.ts"
import * as Programs from "../programs.ts"
import type { Site } from "./Site.ts"

/** Starts the nodes of the contender at `moduleUrl`, which greet with the URL of their gateway. */
export const startCloudSite = async (moduleUrl: string) => {
  const program = Cloud.programOf(moduleUrl)
  const nodes = [...(await Cloud.start(3, "disk", ...program))]
  const client = await Cloud.connect(nodes.map(({ address }) => address))
  const site: Site = {
    get ports() {
      return nodes.map(({ greeting }) => Number(new URL(greeting).port))
    },
    stop: (at) => Programs.kill(nodes[at]!.process, "SIGTERM"),
    start: async (at) => {
      nodes[at] = await Cloud.startNode(nodes[at]!, ...program)
    },
    inspect: async () => ({ leader: await Cloud.leaderOf(client) })
  }
  return { client, site }
}
