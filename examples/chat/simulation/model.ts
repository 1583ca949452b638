/** What each query must return in a state of the database. It reads the documents directly, and not by `db`. */
import { type State, Tree } from "distri/store"
import { feedLength } from "../handlers.ts"

/** Returns the result, or the tag of the error. */
export type Model = (state: State.State) => unknown

export const documentsOf = ({ collections, time }: State.State, name: string): Array<any> => {
  const collection = Tree.get(collections, name)
  return (collection === undefined ? [] : Array.from(Tree.entries(collection.documents)))
    .filter(([, { expiresMs }]) => expiresMs > time)
    .map(([, { document }]) => document)
}

const latestOf = (state: State.State, room: string) => {
  const people = documentsOf(state, "people")
  return documentsOf(state, "messages")
    .filter((message) => message.room === room)
    .toSorted((a, b) => b.number - a.number)
    .slice(0, feedLength)
    .map(({ author, number, text }) => ({
      number,
      author: people.find(({ _id }) => _id === author).name,
      text
    }))
}

export const feed =
  (person: string, room: string): Model =>
  (state) =>
    documentsOf(state, "seats").some(({ _id }) => _id === `${room}/${person}`)
      ? latestOf(state, room)
      : "NotInRoom"

export const myRooms =
  (person: string): Model =>
  (state) =>
    documentsOf(state, "seats")
      .filter((seat) => seat.person === person)
      .map(({ room }) => ({
        room,
        latest: latestOf(state, room)[0] ?? null,
        typing: documentsOf(state, "typists").filter((typist) => typist.room === room).length
      }))

export const census =
  (isModerator: boolean): Model =>
  (state) => {
    if (!isModerator) return "NoModerator"
    const rooms = documentsOf(state, "seats").map(({ room }) => room)
    return [...new Set(rooms)]
      .toSorted()
      .map((_id) => ({ _id, people: rooms.filter((room) => room === _id).length }))
  }
