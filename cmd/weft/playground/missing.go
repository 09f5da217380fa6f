package playground

// missingPage is served at "/" when weft was built without the playground. {server} stands for the
// URL that clients connect to.
const missingPage = `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>Weft</title>
<style>
:root { color-scheme: light dark; --sheet: #faf8f4; --text: #26272c; --quiet: #6d6c71; --edge: #e6e1d7; --code: #fff; }
@media (prefers-color-scheme: dark) {
  :root { --sheet: #17181c; --text: #ececef; --quiet: #a0a0a8; --edge: #33353d; --code: #202127; }
}
body { display: grid; place-items: center; min-height: 100vh; margin: 0; background: var(--sheet); color: var(--text);
  font: 16px/1.6 ui-sans-serif, system-ui, -apple-system, "Segoe UI", Roboto, "Helvetica Neue", Arial, sans-serif; }
main { box-sizing: border-box; width: min(62rem, 100%); min-width: 0; padding: 2rem; }
h1 { margin: 0 0 .75rem; font-size: 1.5rem; letter-spacing: -.02em; line-height: 1.3; }
p { margin: 0 0 1rem; color: var(--quiet); }
pre { overflow-x: auto; margin: 0 0 1rem; padding: .9rem 1.1rem; border: 1px solid var(--edge); border-radius: 10px; background: var(--code);
  font: 14px/1.7 ui-monospace, SFMono-Regular, Menlo, Consolas, monospace; }
code { font-family: ui-monospace, SFMono-Regular, Menlo, Consolas, monospace; font-size: .9em; color: var(--text); }
</style>
</head>
<body>
<main>
<h1>Weft is running. Connect a client.</h1>
<p>With <code>--dev</code>, any token may read and write every room. In your web application:</p>
<pre>npm install @woven-ecs/canvas-store @woven-ecs/core</pre>
<pre id="client">import { CanvasStore, defineCanvasComponent, Synced } from '@woven-ecs/canvas-store'
import { addComponent, createEntity, defineSystem, field, World } from '@woven-ecs/core'

const Note = defineCanvasComponent({ name: 'Note', sync: 'document' }, { text: field.string().max(200) })
const world = new World([Note, Synced])
const store = new CanvasStore({
  websocket: { url: '{server}', documentId: 'my-room', clientId: crypto.randomUUID(), token: 'any' },
})
await store.initialize({ components: [Note], singletons: [] })

// Each frame sends your changes and applies those of the others.
const sync = defineSystem((ctx) => store.sync(ctx))
setInterval(async () => {
  await world.execute(sync)
  world.sync()
}, 16)

await world.execute((ctx) => {
  const note = createEntity(ctx)
  addComponent(ctx, note, Synced, { id: crypto.randomUUID() })
  addComponent(ctx, note, Note, { text: 'Hello' })
})</pre>
<p><code>weft rooms</code> then lists the room, and so does the admin page, by default on <code>http://127.0.0.1:9090</code>.</p>
<p>Weft also has a playground, a whiteboard that takes the place of this page. It is in the released binaries, but
<code>go install</code> and <code>go build</code> do not build it.</p>
</main>
</body>
</html>
`
