/** The view `documents`, by which people read. Nodes use neither it nor its index. */

/**
 * Undoes `encodeKey`. As in `jsonb`, U+0000 becomes U+FFFD. A code unit that was moved begins with the byte F0, and
 * the parser of JSON joins the surrogates.
 */
export const idText = String.raw`create or replace function id_text(id bytea) returns text
  language plpgsql immutable strict parallel safe as $$ begin
    if position(E'\\x00'::bytea in id) + position(E'\\xf0'::bytea in id) = 0 then
      return convert_from(id, 'UTF8');
    end if;
    id := decode(replace(regexp_replace(encode(id, 'hex'), '..', E'\\& ', 'g'), '00', 'efbfbd'), 'hex');
    return (select '"' || string_agg(
        E'\\u' || lpad(to_hex(ascii(c) - ascii(c) / ${0x10000} * ${0x10000 - 0xd800}), 4, '0'), '' order by n) || '"'
      from string_to_table(convert_from(id, 'UTF8'), null) with ordinality t(c, n))::json #>> '{}';
  end $$`

/** `distri--` begins the names of Distri's own collections. */
export const query = `select c.name as collection, id_text(s.id) as id, s.rev, s.document
  from catalog c join stored s on s.collection = c.number where not starts_with(c.name, 'distri--')`

/**
 * The planner cannot turn a condition on a text into one on the bytes of the primary key. This index does not depend
 * on the document, so an update within a page leaves it alone, nor on a collation, which a new system may change.
 */
export const index = (schema: string) =>
  `stored_by_id on ${schema}.stored (${schema}.id_text(id) text_pattern_ops, collection)`
