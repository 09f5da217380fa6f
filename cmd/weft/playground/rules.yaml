# The playground's rules, which `make run` uses. `weft serve --dev` alone does not, because another
# application may have a Note or a Stroke of its own.
schema: schema.json # from `weft schema src/components.ts`
maxEntities: 16000 # a page holds 16384, people included
