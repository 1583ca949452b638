/** The collections. They are open: the site has no tenants, and its handlers check who may change what. */
import { Collection } from "distri"
import { Schema } from "effect"

const { Array, Date, Int, String, Struct } = Schema

/** `login` is the email in lower case. */
export class Users extends Collection.make("users", {
  document: Struct({
    _id: String,
    username: String,
    email: String,
    login: String,
    passwordHash: String,
    bio: String,
    image: String
  }),
  indexes: [
    { name: "username", keys: ["username"], unique: true },
    { name: "email", keys: ["login"], unique: true }
  ],
  open: true
}) {}

/** `_id` is `follower/followee`. */
export class Follows extends Collection.make("follows", {
  document: Struct({ _id: String, follower: String, followee: String }),
  indexes: [{ name: "follower", keys: ["follower"] }],
  open: true
}) {}

export class Articles extends Collection.make("articles", {
  document: Struct({
    _id: String,
    slug: String,
    title: String,
    description: String,
    body: String,
    tagList: Array(String),
    author: String,
    favoritesCount: Int,
    createdAt: Date,
    updatedAt: Date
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
  document: Struct({ _id: String, user: String, article: String }),
  indexes: [
    { name: "user", keys: ["user"] },
    { name: "article", keys: ["article"] }
  ],
  open: true
}) {}

/** `_id` is `article/id`. The API wants an integer as `id`: a random one, so that comments do not conflict. */
export class Comments extends Collection.make("comments", {
  document: Struct({
    _id: String,
    id: Int,
    article: String,
    author: String,
    body: String,
    createdAt: Date
  }),
  indexes: [{ name: "article", keys: ["article", "createdAt"] }],
  open: true
}) {}
