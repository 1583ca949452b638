/** The collections. They are open: the site has no tenants, and its handlers check who may change what. */
import { Collection } from "distri"
import { Schema } from "effect"

/** `login` is the email in lower case. */
export class Users extends Collection.make("users", {
  document: Schema.Struct({
    _id: Schema.String,
    username: Schema.String,
    email: Schema.String,
    login: Schema.String,
    passwordHash: Schema.String,
    bio: Schema.String,
    image: Schema.String
  }),
  indexes: [
    { name: "username", keys: ["username"], unique: true },
    { name: "email", keys: ["login"], unique: true }
  ],
  open: true
}) {}

/** `_id` is `follower/followee`. */
export class Follows extends Collection.make("follows", {
  document: Schema.Struct({ _id: Schema.String, follower: Schema.String, followee: Schema.String }),
  indexes: [{ name: "follower", keys: ["follower"] }],
  open: true
}) {}

export class Articles extends Collection.make("articles", {
  document: Schema.Struct({
    _id: Schema.String,
    slug: Schema.String,
    title: Schema.String,
    description: Schema.String,
    body: Schema.String,
    tagList: Schema.Array(Schema.String),
    author: Schema.String,
    favoritesCount: Schema.Int,
    createdAt: Schema.Date,
    updatedAt: Schema.Date
  }),
  indexes: [
    { name: "slug", keys: ["slug"], unique: true },
    { name: "recent", keys: ["createdAt"] },
    { name: "author", keys: ["author", "createdAt"] },
    { name: "tag", keys: ["tagList", "createdAt"] }
  ],
  open: true
}) {}

/** `_id` is `user/article`. */
export class Favorites extends Collection.make("favorites", {
  document: Schema.Struct({ _id: Schema.String, user: Schema.String, article: Schema.String }),
  indexes: [
    { name: "user", keys: ["user"] },
    { name: "article", keys: ["article"] }
  ],
  references: { article: { to: Articles, onDelete: "cascade" } },
  open: true
}) {}

/** `_id` is `article/id`. The API wants an integer as `id`: a random one, so that comments do not conflict. */
export class Comments extends Collection.make("comments", {
  document: Schema.Struct({
    _id: Schema.String,
    id: Schema.Int,
    article: Schema.String,
    author: Schema.String,
    body: Schema.String,
    createdAt: Schema.Date
  }),
  indexes: [{ name: "article", keys: ["article", "createdAt"] }],
  references: { article: { to: Articles, onDelete: "cascade" } },
  open: true
}) {}
