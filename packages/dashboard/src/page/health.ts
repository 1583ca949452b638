/** The page "Health": the key figures, the nodes and servers, the indexes, and what has happened. */
import { archiveSection } from "./archive.ts"
import { h } from "./dom.ts"
import { keyFigures } from "./header.ts"
import { indexesBand } from "./indexes.ts"
import { nodesSection } from "./nodes.ts"
import { live } from "./poll.ts"
import type { OpenPage } from "./router.ts"
import { serversSection } from "./servers.ts"
import { eventsSection, faultsSection } from "./sidebar.ts"
import { threadsSection } from "./threads.ts"

export const openHealth: OpenPage = () => ({
  view: (status) => [
    keyFigures(status),
    nodesSection(status),
    threadsSection(status),
    indexesBand(status),
    h(
      "div",
      { class: "side" },
      serversSection(status),
      archiveSection(status),
      // The buttons follow the processes also while the tables are frozen.
      faultsSection(live.status!, (supervisor) => (live.status = { ...live.status!, supervisor })),
      eventsSection(status)
    )
  ]
})
