exports.up = ({ schema }) =>
  schema
    .createTable("authors", (table) => {
      table.increments();
      table.text("name").notNullable().unique();
      table.text("bio").notNullable().defaultTo("");
    })
    .createTable("articles", (table) => {
      table.increments();
      table.integer("author_id").notNullable().references("authors.id");
      table.text("headline").notNullable();
      table.boolean("published").notNullable().defaultTo(false);
      table.integer("revision").notNullable().defaultTo(1);
      table.timestamp("indexed_at");
    })
    .createTable("revisions", (table) => {
      table.integer("article_id").references("articles.id").onDelete("CASCADE");
      table.integer("revision");
      table.text("headline").notNullable();
      table.primary(["article_id", "revision"]);
    })
    .createTable("tags", (table) => {
      table.integer("article_id").references("articles.id").onDelete("CASCADE");
      table.text("name");
      table.primary(["article_id", "name"]);
    })
    .createTable("comments", (table) => {
      table.increments();
      table.integer("article_id").notNullable().references("articles.id").onDelete("CASCADE");
      table.integer("author_id").notNullable().references("authors.id");
      table.text("text").notNullable();
    });

exports.down = ({ schema }) =>
  schema.dropTable("comments").dropTable("tags").dropTable("revisions").dropTable("articles").dropTable("authors");
