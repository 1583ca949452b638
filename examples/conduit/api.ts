/** The RealWorld API: what nodes, gateways and the page share. */
import { Mutation, Query, User } from "distri"
import { Schema, Struct } from "effect"

const Identity = Schema.Struct({ id: Schema.String })
export class Me extends User.make("Me", Identity, { trust: ["gateway"] }) {}

/** For the two routes that return the caller's token. */
const IdentityWithToken = Schema.Struct({ id: Schema.String, token: Schema.String })
export class Session extends User.make("Session", IdentityWithToken, { trust: ["gateway"] }) {}

/** Each error names a field and what is wrong with it, such as "email" and "has already been taken". */
export const Complaint = Schema.Struct({ field: Schema.String, text: Schema.String })

export class Unauthorized extends Schema.TaggedError<Unauthorized>()(
  "Unauthorized",
  Complaint.fields,
  {
    httpApiStatus: 401
  }
) {}

export class Forbidden extends Schema.TaggedError<Forbidden>()("Forbidden", Complaint.fields, {
  httpApiStatus: 403
}) {}

export class NotFound extends Schema.TaggedError<NotFound>()("NotFound", Complaint.fields, {
  httpApiStatus: 404
}) {}

export class Taken extends Schema.TaggedError<Taken>()("Taken", Complaint.fields, {
  httpApiStatus: 422
}) {}

export const Problem = Schema.Union([Unauthorized, Forbidden, NotFound, Taken])

/** A text of at most `length` characters. */
const upTo = (length: number) =>
  Schema.String.check(Schema.isMaxLength(length, { message: "is too long" }))

/** Such a text that is not blank. */
const filled = (length: number) =>
  upTo(length).check(Schema.isPattern(/\S/, { message: "can't be blank" }))

const Email = filled(200).check(Schema.isPattern(/^[^@\s]+@[^@\s]+$/, { message: "is invalid" }))
const Password = filled(1000)
const Username = filled(100)
const Tags = Schema.Array(filled(50)).check(Schema.isMaxLength(20, { message: "is too long" }))

const Account = Schema.Struct({
  user: Schema.Struct({
    username: Schema.String,
    bio: Schema.String,
    image: Schema.String,
    email: Schema.String,
    token: Schema.String
  })
})

export const Profile = Schema.Struct({
  username: Schema.String,
  bio: Schema.String,
  image: Schema.String,
  following: Schema.Boolean
})

export const Article = Schema.Struct({
  slug: Schema.String,
  title: Schema.String,
  description: Schema.String,
  tagList: Schema.Array(Schema.String),
  favorited: Schema.Boolean,
  favoritesCount: Schema.Int,
  createdAt: Schema.Date,
  updatedAt: Schema.Date,
  author: Profile,
  body: Schema.String
})

/** An article in a list. */
export const Summary = Article.mapFields(Struct.omit(["body"]))

export const Comment = Schema.Struct({
  id: Schema.Int,
  body: Schema.String,
  createdAt: Schema.Date,
  updatedAt: Schema.Date,
  author: Profile
})

const NewUser = Schema.Struct({ email: Email, password: Password, username: Username })

const UserChanges = Schema.Struct({
  email: Schema.optionalKey(Email),
  password: Schema.optionalKey(Password),
  username: Schema.optionalKey(Username),
  bio: Schema.optionalKey(upTo(2000)),
  image: Schema.optionalKey(upTo(2000))
}).check(Schema.isMinProperties(1, { message: "needs at least one field" }))

/** RealWorld's front ends send whole users and articles, with fields that a route does not use. */
const lenient = { unknownFields: "ignore" } as const

export class Register extends Mutation.make("Register", {
  http: "POST /api/users",
  ...lenient,
  user: Me.optional,
  payload: Schema.Struct({ user: NewUser }),
  success: Account.annotate({ httpApiStatus: 201 }),
  error: Problem
}) {}

export class Login extends Mutation.make("Login", {
  http: "POST /api/users/login",
  ...lenient,
  user: Me.optional,
  payload: Schema.Struct({ user: Schema.Struct({ email: filled(200), password: Password }) }),
  success: Account,
  error: Problem,
  limit: { calls: 30, per: "1 minute", by: ({ user }) => user.email.toLowerCase() }
}) {}

export class GetUser extends Query.make("GetUser", {
  http: "GET /api/user",
  user: Session,
  success: Account,
  error: Problem
}) {}

export class UpdateUser extends Mutation.make("UpdateUser", {
  http: "PUT /api/user",
  ...lenient,
  user: Session,
  payload: Schema.Struct({ user: UserChanges }),
  success: Account,
  error: Problem
}) {}

export class GetProfile extends Query.make("GetProfile", {
  http: "GET /api/profiles/:username",
  user: Me.optional,
  payload: Schema.Struct({ username: Schema.String }),
  success: Schema.Struct({ profile: Profile }),
  error: Problem
}) {}

export class Follow extends Mutation.make("Follow", {
  http: "POST /api/profiles/:username/follow",
  user: Me,
  payload: Schema.Struct({ username: Schema.String }),
  success: Schema.Struct({ profile: Profile }),
  error: Problem
}) {}

export class Unfollow extends Mutation.make("Unfollow", {
  http: "DELETE /api/profiles/:username/follow",
  user: Me,
  payload: Schema.Struct({ username: Schema.String }),
  success: Schema.Struct({ profile: Profile }),
  error: Problem
}) {}

export const Paging = Schema.Struct({
  limit: Schema.optionalKey(Schema.Int.check(Schema.isGreaterThan(0))),
  offset: Schema.optionalKey(Schema.Natural)
})

const List = Schema.Struct({ articles: Schema.Array(Summary), articlesCount: Schema.Int })
const Slug = Schema.Struct({ slug: Schema.String })
const OneArticle = Schema.Struct({ article: Article })

/** The lengths keep an article within the 65,536 characters that a mutation can return. */
const NewArticle = Schema.Struct({
  title: filled(200),
  description: filled(1000),
  body: filled(25_000),
  tagList: Schema.optionalKey(Tags)
})

const ArticleChanges = NewArticle.mapFields(Struct.map(Schema.optionalKey))

export class ListArticles extends Query.make("ListArticles", {
  http: "GET /api/articles",
  user: Me.optional,
  payload: Schema.Struct({
    ...Paging.fields,
    tag: Schema.optionalKey(Schema.String),
    author: Schema.optionalKey(Schema.String),
    favorited: Schema.optionalKey(Schema.String)
  }),
  success: List,
  error: Problem
}) {}

export class Feed extends Query.make("Feed", {
  http: "GET /api/articles/feed",
  user: Me,
  payload: Paging,
  success: List,
  error: Problem
}) {}

export class GetArticle extends Query.make("GetArticle", {
  http: "GET /api/articles/:slug",
  user: Me.optional,
  payload: Slug,
  success: OneArticle,
  error: Problem
}) {}

export class CreateArticle extends Mutation.make("CreateArticle", {
  http: "POST /api/articles",
  ...lenient,
  user: Me,
  payload: Schema.Struct({ article: NewArticle }),
  success: OneArticle.annotate({ httpApiStatus: 201 }),
  error: Problem
}) {}

export class UpdateArticle extends Mutation.make("UpdateArticle", {
  http: "PUT /api/articles/:slug",
  ...lenient,
  user: Me,
  payload: Schema.Struct({ slug: Schema.String, article: ArticleChanges }),
  success: OneArticle,
  error: Problem
}) {}

export class DeleteArticle extends Mutation.make("DeleteArticle", {
  http: "DELETE /api/articles/:slug",
  user: Me,
  payload: Slug,
  error: Problem
}) {}

export class Favorite extends Mutation.make("Favorite", {
  http: "POST /api/articles/:slug/favorite",
  user: Me,
  payload: Slug,
  success: OneArticle,
  error: Problem,
  limit: { calls: 120, per: "1 minute" }
}) {}

export class Unfavorite extends Mutation.make("Unfavorite", {
  http: "DELETE /api/articles/:slug/favorite",
  user: Me,
  payload: Slug,
  success: OneArticle,
  error: Problem
}) {}

export class ListTags extends Query.make("ListTags", {
  http: "GET /api/tags",
  user: Me.optional,
  success: Schema.Struct({ tags: Schema.Array(Schema.String) })
}) {}

export class ListComments extends Query.make("ListComments", {
  http: "GET /api/articles/:slug/comments",
  user: Me.optional,
  payload: Slug,
  success: Schema.Struct({ comments: Schema.Array(Comment) }),
  error: Problem
}) {}

export class AddComment extends Mutation.make("AddComment", {
  http: "POST /api/articles/:slug/comments",
  user: Me,
  payload: Schema.Struct({ slug: Schema.String, comment: Schema.Struct({ body: filled(10_000) }) }),
  success: Schema.Struct({ comment: Comment }),
  error: Problem
}) {}

export class DeleteComment extends Mutation.make("DeleteComment", {
  http: "DELETE /api/articles/:slug/comments/:id",
  user: Me,
  payload: Schema.Struct({ slug: Schema.String, id: Schema.Int }),
  error: Problem
}) {}
