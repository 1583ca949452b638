/** What nodes and pages share: the user, the queries and the mutations of a chat. */
import { CursorInvalid, Mutation, Query, User } from "distri"
import { Schema } from "effect"

const Person = Schema.Struct({ id: Schema.String, isModerator: Schema.optionalKey(Schema.Boolean) })
export class Me extends User.make("Me", Person, { trust: ["gateway"] }) {}

export class NotInRoom extends Schema.TaggedError<NotInRoom>()("NotInRoom", {}) {}
export class NameInUse extends Schema.TaggedError<NameInUse>()("NameInUse", {}) {}
export class NoModerator extends Schema.TaggedError<NoModerator>()("NoModerator", {}) {}

const Name = Schema.String.check(Schema.isPattern(/^[\w-]{1,40}$/))
const InRoom = Schema.Struct({ room: Name })

export class Rename extends Mutation.make("Rename", {
  user: Me,
  payload: Name,
  error: NameInUse
}) {}

export class Join extends Mutation.make("Join", {
  user: Me,
  payload: InRoom
}) {}

export class Leave extends Mutation.make("Leave", {
  user: Me,
  payload: InRoom,
  error: NotInRoom
}) {}

/** Shows for a moment that the user is typing. */
export class Type extends Mutation.make("Type", {
  user: Me,
  payload: InRoom,
  error: NotInRoom
}) {}

/** Returns the number of the message in its room. */
export class Post extends Mutation.make("Post", {
  user: Me,
  payload: Schema.Struct({ room: Name, text: Schema.String.check(Schema.isMaxLength(2000)) }),
  success: Schema.Int,
  error: NotInRoom
}) {}

const Message = Schema.Struct({ number: Schema.Int, author: Schema.String, text: Schema.String })

/** The latest messages of a room, each with the present name of its author. */
export class Feed extends Query.make("Feed", {
  user: Me,
  payload: InRoom,
  success: Schema.Array(Message),
  error: NotInRoom
}) {}

/** All messages of a room, newest first, page by page. */
export class History extends Query.make("History", {
  user: Me,
  payload: Schema.Struct({ room: Name, cursor: Schema.optional(Schema.String) }),
  success: Schema.Struct({
    documents: Schema.Array(Message),
    next: Schema.optionalKey(Schema.String)
  }),
  error: Schema.Union([NotInRoom, CursorInvalid])
}) {}

/** The user's rooms, each with its last message and the number of people who type. */
export class MyRooms extends Query.make("MyRooms", {
  user: Me,
  success: Schema.Array(
    Schema.Struct({ room: Schema.String, latest: Schema.NullOr(Message), typing: Schema.Int })
  ),
  error: NotInRoom
}) {}

/** How many people each room has. Only a moderator may know. */
export class Census extends Query.make("Census", {
  user: Me,
  success: Schema.Array(Schema.Struct({ _id: Schema.String, people: Schema.Int })),
  error: NoModerator
}) {}
