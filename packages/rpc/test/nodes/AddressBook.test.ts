import { assert, it } from "@effect/vitest"
import type { ClientConnection } from "../../src/wire/ClientConnection.ts"
import { AddressBook } from "../../src/nodes/addressBook.ts"
import { NodeId } from "../../src/wire/UpdateInfo.ts"
import { Address } from "../../src/transport/Address.ts"

const given = Address.make("127.0.0.1:7401")
const reported = Address.make("127.0.0.1:7402")
const other = Address.make("127.0.0.1:7403")
const hourMs = 3600 * 1000

/** `other` is connected at first. */
const makeBook = () => {
  const book = new AddressBook([given])
  book.recordAdvertised(reported, NodeId.make("reported"), 0)
  const entry = book.getOrAdd(other, 0)
  const connection = { node: NodeId.make("other") } as ClientConnection
  book.recordConnect(entry, connection)
  return { book, entry, connection }
}

const addresses = ({ entries }: AddressBook) => entries.map(({ address }) => address)

it("[CL1] forgets a discovered address a day after its last use", () => {
  const { book } = makeBook()
  book.pruneUnused(24 * hourMs)
  assert.deepStrictEqual(addresses(book), [given, reported, other])
  book.resetBackoff("reported", 24 * hourMs)
  book.pruneUnused(48 * hourMs)
  assert.deepStrictEqual(addresses(book), [given, reported, other])
  book.pruneUnused(48 * hourMs + 1)
  assert.deepStrictEqual(addresses(book), [given, other])
})

it("[SE12] lists a node's advertised address first, and keeps a connected address for its node", () => {
  const { book, entry } = makeBook()
  const moved = NodeId.make("moved")
  const entriesOf = (node: string) => book.entriesOf(node, 0).map(({ address }) => address)
  assert.deepStrictEqual(entriesOf(moved), [])
  book.recordAdvertised(given, moved, 0)
  book.recordAdvertised(reported, moved, 0)
  assert.deepStrictEqual(entriesOf(moved), [reported, given])
  book.recordAdvertised(entry.address, moved, 0)
  assert.strictEqual(book.nodeAt(entry.address), "other")
  // A node's default name is its address.
  assert.deepStrictEqual(entriesOf("127.0.0.1:7404"), [Address.make("127.0.0.1:7404")])
})

it("[CL1] keeps all addresses while no node is connected", () => {
  const { book, entry, connection } = makeBook()
  book.recordDisconnect(entry, connection, hourMs)
  book.pruneUnused(100 * hourMs)
  assert.deepStrictEqual(addresses(book), [given, reported, other])
})
