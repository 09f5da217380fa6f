// The three-way merge of the browser module: examples of its rules. merge-rules.test.ts states them as properties.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { hasNewWords, mapCaret, mergeText, wordsOf } from '../merge.js'
import { Random } from '../../../../integration/judge/src/random.js'

const html = { isHtml: true, maxBytes: 10_000 }
const p = (text: string) =>
  text &&
  text
    .split('\n')
    .map((line) => `<p>${line}</p>`)
    .join('')

/** In these tables, a line feed divides two paragraphs. */
// prettier-ignore
const merges = [
  ['different words', 'ship on Monday', 'sail on Monday', 'ship on Friday', 'sail on Friday'],
  ['words beside each other', 'buy milk now', 'buy tea now', 'buy milk today', 'buy tea today'],
  ['a number, and a word further on', 'Meet at 10 on Monday', 'Meet at 11 on Monday', 'Meet at 10 on Friday', 'Meet at 11 on Friday'],
  ['two values', 'at 10:30 on 2027-01-28', 'at 11:30 on 2027-01-28', 'at 10:30 on 2027-01-31', 'at 11:30 on 2027-01-31'],
  ['a number, and a word after a comma', 'Meet at 10, bring tea', 'Meet at 11, bring tea', 'Meet at 10, take tea', 'Meet at 11, take tea'],
  ['a number, and a word in the next sentence', 'Meet at 10. Bring tea.', 'Meet at 11. Bring tea.', 'Meet at 10. Take tea.', 'Meet at 11. Take tea.'],
  ['a longer number, and a word beside it', 'Budget 500', 'Budget 500 000', 'Budget about 500 (net)', 'Budget about 500 000 (net)'],
  ['a corrected word, and a word after it', 'Buy mlik', 'Buy milk', 'Buy mlik today', 'Buy milk today'],
  ['two emoji', 'milk', 'milk✅', 'milk🥛', 'milk✅ 🥛'],
  ['the same change, and another', 'a b c d e', 'a B c d e', 'a B c d E', 'a B c d E'],
  ['two additions at the end', 'Agenda', 'Agenda!', 'Agenda is set.', 'Agenda! is set.'],
  ['two additions before a period', 'Buy milk.', 'Buy milk and eggs.', 'Buy milk today.', 'Buy milk and eggs today.'],
  ['two additions to a list', 'milk', 'milk, eggs', 'milk, bread', 'milk, bread, eggs'],
  ['an addition that begins a sentence', 'Agenda', 'Agenda. More soon', 'Agenda today', 'Agenda today. More soon'],
  ['two sentences after one without a period', 'Done', 'Done. Call Ada.', 'Done. Call Bob.', 'Done. Call Ada. Call Bob.'],
  ['two sentences at the end', 'Done.', 'Done. Call Ada.', 'Done. Call Bob.', 'Done. Call Ada. Call Bob.'],
  ['a longer word, and words after it', 'Idea', 'Ideas', 'Idea for Friday', 'Ideas for Friday'],
  ['a letter before the only word', 'Agenda', 'OAgenda', 'Agenda one', 'OAgenda one'],
  ['a deleted space, and a word after it', 'one ', 'one', 'one two', 'one two'],
  ['two words for a blank note', '', 'mine', 'theirs', 'mine theirs'],
  ['two answers of which one begins with the other', 'Budget:', 'Budget: 150', 'Budget: 15', 'Budget: 15 150'],
  ['two answers that begin with the same word', 'Next:', 'Next: call', 'Next: call Bob', 'Next: call call Bob'],
  ['two answers that end alike', 'Trip?', 'Trip? Anna can come', 'Trip? Ben can not come', 'Trip? Anna can come Ben can not come'],
  ['an answer and its opposite', 'Vote:', 'Vote: I agree', 'Vote: I do not agree', 'Vote: I agree I do not agree'],
  ['two names with one surname', 'Names:', 'Names: Li Wei', 'Names: Li Na', 'Names: Li Na Li Wei'],
  ['two answers before the next sentence', 'Who comes? Ask.', 'Who comes? I do. Ask.', 'Who comes? I do not. Ask.', 'Who comes? I do not. I do. Ask.'],
  ['two answers on an empty bullet', 'Vote\n- ', 'Vote\n- I agree', 'Vote\n- I do not agree', 'Vote\n- I agree I do not agree'],
  ['a word that both add', 'It is ready', 'It is not ready', 'It is not ready now', 'It is not ready now'],
  ['a word that both add, once with a space after it', 'Go', 'Go today', 'Go today ', 'Go today '],
  ['a word that both add, after a changed one', 'It is ready', 'It is not ready', 'It was not ready', 'It was not ready'],
  ['a word that both add, before a changed one', 'It is ready', 'It is not ready', 'It is not done', 'It is not done'],
  ['two lists that share an item', 'milk', 'milk, eggs, tea', 'milk, eggs, jam', 'milk, eggs, jam, eggs, tea'],
  ['two lists that share an item in Japanese', '牛乳', '牛乳、卵', '牛乳、卵、パン', '牛乳、卵、卵、パン'],
  ['two items that begin alike', 'milk', 'milk, green tea', 'milk, green beans', 'milk, green beans, green tea'],
  ['two items after "and"', 'Buy milk', 'Buy milk and eggs', 'Buy milk and bread', 'Buy milk and bread and eggs'],
  ['two additions that share a sentence', 'Done.', 'Done. Call Ada. Book it.', 'Done. Call Ada. Buy tea.', 'Done. Call Ada. Book it. Call Ada. Buy tea.'],
  ['two phrases that share a word by chance', 'Go', 'Go when the bus comes', 'Go if the sun shines', 'Go if the sun shines when the bus comes'],
  ['two texts for a blank note that begin alike', '', 'I agree', 'I object', 'I agree I object'],
  ['two numbers that begin with the same group', 'Budget:', 'Budget: 15', 'Budget: 15 000', 'Budget: 15 15 000'],
  ['two amounts of one thing', 'Buy', 'Buy 2 eggs', 'Buy 3 eggs', 'Buy 2 eggs 3 eggs'],
  ['two dates with one day', 'Due', 'Due 3 March', 'Due 3 April', 'Due 3 April 3 March'],
  ['a line that both add', 'milk', 'milk\neggs', 'oat milk\neggs', 'oat milk\neggs'],
  ['blocks that end alike', 'Lunch', 'Lunch\nAnna\nyes', 'Lunch\nBen\nyes', 'Lunch\nAnna\nyes\nBen\nyes'],
  ['blocks that end alike, beside a deleted line', 'Lunch\ntbd', 'Lunch\ntbd\nAnna\nyes', 'Lunch\nBen\nyes', 'Lunch\nBen\nyes\nAnna\nyes'],
  ['two blocks of which one begins with the other', 'milk', 'milk\neggs', 'milk\neggs\njam', 'milk\neggs\neggs\njam'],
  ['blocks that share lines by chance', 'Vote', 'Vote\nAnna\nyes\nBen\nno', 'Vote\nCarl\nno\nDora\nyes', 'Vote\nAnna\nyes\nBen\nno\nCarl\nno\nDora\nyes'],
  ['two blocks for a blank note', '', 'Anna\nyes', 'Ben\nyes', 'Anna\nyes\nBen\nyes'],
  ['two blocks with blank lines for a blank note', '', 'Anna\n\nyes', 'Ben\n\nyes', 'Anna\n\nyes\n\nBen\n\nyes'],
  ['two blocks on an empty bullet', 'Lunch\n- ', 'Lunch\n- Anna\n- yes', 'Lunch\n- Ben\n- yes', 'Lunch\n- Anna\n- yes\n- Ben\n- yes'],
  ['two blocks that begin in an old line', 'Lunch:', 'Lunch: Anna\nyes', 'Lunch: Ben\nyes', 'Lunch: Anna\nyes\nBen\nyes'],
  ['words for a line, and a block that begins in it', 'milk', 'milk DONE', 'milk 2l\ntea', 'milk DONE 2l\ntea'],
  ['a line that both add, beside a deleted one', 'milk\ntea\nrice', 'milk\ntea\nrice\neggs', 'milk\neggs', 'milk\neggs'],
  ['two lines that begin alike', 'milk', 'milk\neggs', 'milk\neggs and jam', 'milk\neggs\neggs and jam'],
  ['a moved line that has gained a word', 'Fix login bug\nBook', 'Fix login bug DONE\nBook', 'Book\nFix the login bug', 'Book\nFix the login bug DONE'],
  ['two new paragraphs', 'a', 'a\nmine', 'a\ntheirs', 'a\nmine\ntheirs'],
  ['a new paragraph, and words for the old one', 'Buy milk', 'Buy milk\nCall', 'Buy milk today', 'Buy milk today\nCall'],
  ['a new paragraph that begins like the old one', 'buy milk', 'buy eggs\nbuy milk now', 'URGENT buy milk', 'buy eggs\nURGENT buy milk now'],
  ['additions to lines that are alike', '10:30\n10:30', '10:30 call\n10:30', '10:30 milk\n10:30', '10:30 call milk\n10:30'],
  ['a split paragraph', 'one two three', 'one\ntwo three', 'one two four', 'one\ntwo four'],
  ['joined paragraphs, and a change in another', 'a\nb\nc d', 'a b\nc d', 'a\nb\nc D', 'a b\nc D'],
  ['a moved line', 'milk\neggs\nbread', 'bread\nmilk\neggs', 'milk\neggs\nbread DONE', 'bread DONE\nmilk\neggs'],
  ['a numbered list in a new order', '1. milk\n2. eggs\n3. bread', '1. bread\n2. milk\n3. eggs', '1. milk\n2. eggs\n3. bread DONE', '1. bread DONE\n2. milk\n3. eggs'],
  ['swapped lines that look alike', 'buy milk\nbuy eggs\nbuy tea', 'buy tea\nbuy eggs\nbuy milk', 'buy milk DONE\nbuy eggs\nbuy tea', 'buy tea\nbuy eggs\nbuy milk DONE'],
  ['a deleted line beside a changed one', 'buy milk\nbuy eggs', 'buy eggs now', 'buy milk\nDONE buy eggs', 'DONE buy eggs now'],
  ['a deleted sentence beside a changed one', 'Call Bob. Call Ada.', 'Call Ada.', 'Call Bob. Call Ada today.', 'Call Ada today.'],
  ['markup that crosses', 'a b c d', '<strong>a b</strong> c d', 'a b c <em>d e</em>', '<strong>a b</strong> c <em>d e</em>'],
  ['a word inside a link', '<a href="x>y">a b c</a>', '<a href="x>y">a B c</a>', '<a href="x>y">a b c</a> d', '<a href="x>y">a B c</a> d'],
  ['two runs without spaces', '今日は晴れ、海へ行く。', '明日は晴れ、海へ行く。', '今日は晴れ、山へ行く。', '明日は晴れ、山へ行く。'],
  ['two additions inside a run', '我们开会', '我们明天开会', '我们开会讨论', '我们明天开会讨论'],
  ['additions inside and outside katakana', 'コーヒーカップを買う', 'コーヒーマグカップを買う', '明日コーヒーカップを買う', '明日コーヒーマグカップを買う'],
  ['two runs, one with its letters in a new order', 'あしたはうみ、いく', 'うしみはあた、いく', 'あしたはうみ、くる', 'うしみはあた、くる'],
  ['an addition in Thai that begins like the next run', 'ไป กับแม่', 'ไปกินข้าวกลางวัน กับแม่', 'ฉันไป กับแม่', 'ฉันไปกินข้าวกลางวัน กับแม่'],
  ['an addition in Thai that repeats the next word', 'ซื้อ นมและไข่', 'ซื้อนม นมและไข่', 'ฉันซื้อ นมและไข่', 'ฉันซื้อนม นมและไข่'],
]

for (const [name, ...texts] of merges) {
  await test(`a merge of ${name}`, () => {
    const [base, mine, theirs, text] = texts.map(p)
    for (const result of [mergeText(base, mine, theirs, html), mergeText(base, theirs, mine, html)])
      assert.deepEqual(result, { text, hasConflict: false, lost: '' })
  })
}

const conflicts = [
  ['two additions before old words', 'It is ready', 'It is not ready', 'It is not yet ready'],
  ['two additions before old words, of which one is changed', 'It is ready', 'It is not yet ready', 'It is not done'],
  ['two items amid a list in one line', 'milk, bread', 'milk, tea, bread', 'milk, jam, bread'],
  ['two additions at one place of a run', '我们开会', '我们明天开会', '我们明天下午开会'],
  ['two numbers for one blank in a run', '预算元', '预算三百元', '预算五百元'],
  ['a time', '10:30', '11:30', '10:45'],
  ['a date', '2027-01-28', '2027-02-03', '2027-01-31'],
  ['additions to a number with spaces', 'Budget 500', 'Budget 1 500', 'Budget 500 000'],
  ['a number with spaces that grows', 'Budget 1 000', 'Budget 1 000 000', 'Budget 2 000'],
  ['additions to two groups of a number', 'Budget 1 000', 'Budget 1 000 000', 'Budget 1 500 000'],
  ['a day and its month', 'Due 3 March', 'Due 31 March', 'Due 3 April'],
  ['a date with a short month', 'Due Jan. 3', 'Due Feb. 3', 'Due Jan. 31'],
  ['a date in German', 'Termin am 3. März', 'Termin am 31. März', 'Termin am 3. April'],
  ['a date in Spanish', 'el 3 de marzo', 'el 31 de marzo', 'el 3 de abril'],
  ['a date in Thai', 'วันที่ 3 มีนาคม', 'วันที่ 31 มีนาคม', 'วันที่ 3 เมษายน'],
  ['an amount and its unit', 'Add 5 mg daily', 'Add 50 mg daily', 'Add 5 g daily'],
  ['a price and its currency', 'It costs 20 €', 'It costs 25 €', 'It costs 20 $'],
  ['a list in one line, in a new order', 'milk, eggs, bread', 'bread, milk, eggs', 'milk, eggs, bread DONE'],
  ['two swapped words', 'milk, bread', 'bread, milk', 'milk, bread DONE'],
  ['an addition after deleted words', 'milk, eggs, bread', 'milk, eggs', 'milk, eggs, bread DONE'],
  ['an addition before deleted words', 'buy milk tea', 'buy tea', 'buy oat milk tea'],
  ['an address', 'Write to ada@example.com', 'Write to bob@example.com', 'Write to ada@example.org'],
  ['signs around a number', 'Add 15', 'Add $15', 'Add 15%'],
  ['two marks', 'Agenda', 'Agenda.', 'Agenda!'],
  ['letters inside a word', 'a cat', 'a cart', 'a coat'],
  ['a word with an apostrophe', 'I can go', "I can't go", 'I will go'],
  ['an emoji', 'go 👍🏽', 'go 👍🏿', 'go 👎🏽'],
  ['a number in Chinese', '三百元', '五百元', '三千元'],
  ['additions to a number in Chinese', '预算三百元', '预算三百五十元', '预算一千三百元'],
  ['additions to a spelt word in a run', '使用Phone拍照', '使用iPhone拍照', '使用Phones拍照'],
  ['additions to a word in katakana', 'バスで行く', 'バランスで行く', 'バックスで行く'],
  ['a run without spaces', '今日は晴れ', '明日は晴れ', '今日は雨'],
  ['two marks after a run', '好', '好。', '好！'],
  ['one word, with other changes beside it', 'budget 10 now', 'budget 100 today', 'budget 20 now'],
  ['a rewritten sentence and a change', 'We ship on Monday', 'Ask the legal team', 'We ship on Friday'],
  ['a rewritten sentence and an addition', 'We ship on Monday', 'Ask the team on it', 'We ship on Monday morning'],
  ['a sentence with a title', 'Ask Dr. Lee at 10', 'Call Dr. Lee at 11', 'Ask Dr. Lee at 12'],
  ['an item of a numbered list', '1. milk', '1. tea', '1. milk DONE'],
  ['joined lines', 'milk\neggs', 'milk eggs', 'milk\neggs DONE'],
  ['a cleared note', 'Plan', '', 'Plan for May'],
]

for (const [name, base, a, b] of conflicts) {
  await test(`a conflict over ${name} keeps the text of the room`, () => {
    for (const [mine, theirs] of [
      [a, b],
      [b, a],
    ])
      assert.deepEqual(mergeText(p(base), p(mine), p(theirs), html), { text: p(theirs), hasConflict: true, lost: mine })
  })
}

for (const [name, base, mine, theirs, text, lost] of [
  [
    'another sentence',
    'Meet at 10 here. Bring tea.',
    'Meet at 11 there. Bring cake.',
    'Meet at 12 here. Bring tea.',
    'Meet at 12 here. Bring cake.',
    'Meet at 11 there.',
  ],
  ['another sentence in Chinese', '预算三百元。带茶。', '预算五百元。带水。', '预算三千元。带茶。', '预算三千元。带水。', '预算五百元。'],
  ['a new line', 'at 10', 'at 11\nbring tea', 'at 12', 'at 12\nbring tea', 'at 11'],
  ['a deleted sentence', 'Keep. Drop all this.', 'Keep. Drop really all this.', 'Keep.', 'Keep.', 'Drop really all this.'],
  ['no markup in the words', 'we ship Monday', 'a&lt;b &amp; <em>c</em>', 'not this year', 'not this year', 'a<b & c'],
]) {
  await test(`a conflict leaves ${name}`, () =>
    assert.deepEqual(mergeText(p(base), p(mine), p(theirs), html), { text: p(text), hasConflict: true, lost }))
}

// prettier-ignore
const replacedLines = [
  ['a line that is alike', 'Fix login bug\nBook the room', 'Book the room\nFix export bug'],
  ['a line that is alike, beyond a longer one', 'Fix login bug now\nChairs', 'Chairs today\nFix export bug now'],
  ['a line that is alike, beyond a changed one', 'Fix login bug\nBook room', 'Book hall\nFix export bug'],
  ['two lines that are alike', 'Fix login bug\nBook', 'Fix typo\nBook\nFix login issue'],
  ['a line with another number', 'Room 1 1\nBook', 'Book\nRoom 1 2'],
  ['a line that is alike in Chinese', '修复登录错误\n订房间', '订房间\n修复导出错误'],
]

for (const [name, base, replaced] of replacedLines) {
  await test(`a mark does not move to ${name}`, () => {
    const marked = base.replace('\n', ' DONE\n')
    const [line] = marked.split('\n')
    assert.deepEqual(mergeText(p(base), p(marked), p(replaced), html), { text: p(replaced), hasConflict: true, lost: line })
    const { text } = mergeText(p(base), p(replaced), p(marked), html)
    assert.deepEqual(wordsOf(text, true).split('\n').sort(), [line, ...replaced.split('\n')].sort())
  })
}

await test('a sentence that one side has split is not there twice', () => {
  for (const [base, mine, theirs] of [
    ['Go. Pack tents now', 'Go. Pack early\nand the big red tents now', 'Go!? Pack tents now\nBye'],
    ['가각', '. 갂간가각갈', '. 감가갑각'],
  ]) {
    const words = wordsOf(mergeText(p(base), p(mine), p(theirs), html).text, true)
    for (const part of base.match(/[a-z]{2,}|\p{sc=Hangul}/giu)!) assert.equal(words.split(part).length, 2, words)
  }
})

await test("a paragraph's alignment is merged apart from its words", () => {
  const right = '<p style="text-align: right;">'
  assert.equal(mergeText(p('a\nb'), `${right}a</p>${right}b</p>`, p('b c\na'), html).text, `${right}b c</p>${right}a</p>`)
})

await test('two additions on an empty item of a list both stay whole', () => {
  const list = (...items: string[]) => `<ul>${items.map((item) => `<li><p>${item}</p></li>`).join('')}</ul>`
  assert.equal(mergeText(list('tea', ''), list('tea', 'Li Wei'), list('tea', 'Li Na'), html).text, list('tea', 'Li Na Li Wei'))
  assert.equal(mergeText(list(''), list('Anna', 'yes'), list('Ben', 'yes'), html).text, list('Anna', 'yes', 'Ben', 'yes'))
})

await test('a merge that does not fit keeps the text of the room', () => {
  assert.deepEqual(mergeText('a <b>', 'first a <b>', 'a <b> last', { isHtml: false, maxBytes: 12 }), {
    text: 'a <b> last',
    hasConflict: true,
    lost: 'first a <b>',
  })
})

await test("an undo takes the user's words out from among other people's", () => {
  for (const [known, earlier, theirs, text] of [
    ['议题预算', '议题', '议题预算和招聘', '议题和招聘'],
    ['Buy milk today.', 'Buy milk.', 'Buy milk today please.', 'Buy milk please.'],
    ['hello', '', 'hello world', ' world'],
  ]) {
    assert.equal(mergeText(p(known), p(earlier), p(theirs), html, true).text, p(text))
  }
})

await test('an undo that moves a word out of a conflict doubles nothing', () => {
  const known = 'Plan. Soon. Lunch . We meet at noon today'
  assert.equal(mergeText(p(known), p('Plan today Lunch .'), p(`${known} again`), html, true).text.match(/today/g)!.length, 1)
})

await test('a removal is a conflict if the other side has moved its words to a new line', () => {
  assert.equal(mergeText(p('회의실'), p('회의'), p('회의') + p('실. 예약'), html).hasConflict, true)
})

await test('a change that crosses the border of a line or a sentence wins or loses as a whole', () => {
  for (const [base, mine, theirs, text, lost] of [
    ['Buy milk and eggs', 'Buy milk\nCall Ada\nand eggs', 'Buy milk and ten eggs', 'Buy milk\nCall Ada\nand ten eggs', ''],
    ['Buy milk and eggs', 'Buy milk\nCall Ada\nand eggs', 'Buy milk and eggs today', 'Buy milk\nCall Ada\nand eggs today', ''],
    [
      'Good day all. Come by noon.',
      'Good day all.\nAda and Bob want us up by noon.',
      'Good day all. Come by noon. Thanks',
      'Good day all.\nAda and Bob want us up by noon. Thanks',
      '',
    ],
    ['Whiteboard', 'White\nboard', 'Whiteboards', 'Whiteboards', 'White\nboard'],
    ['White\nboard', 'Whiteboard', 'Whites\nboard', 'Whites\nboard', 'Whiteboard'],
  ]) {
    assert.deepEqual(mergeText(p(base), p(mine), p(theirs), html), { text: p(text), hasConflict: lost !== '', lost })
  }
})

await test('if one side has changed only the markup, both changes stay', () => {
  const red = (text: string) => `<span style="color: red;">${text}</span>`
  const centered = (text: string) => p(text).replaceAll('<p>', '<p style="text-align: center;">')
  for (const [base, styled, worded, both] of [
    [
      p('Budget is 500\nDue on Monday'),
      p(`${red('Budget is 500')}\n${red('Due on Monday')}`),
      p('Budget is 900\nDue on Friday next'),
      p(`${red('Budget is 900')}\n${red('Due on Friday next')}`),
    ],
    [p('ship on Monday'), p('ship on <strong>Monday</strong>'), p('sail soon on Mondays'), p('sail soon on <strong>Mondays</strong>')],
    [p('ship on Monday'), p('<strong>ship</strong> on Monday'), p('ship it on Monday'), p('<strong>ship</strong> it on Monday')],
    [p('ship on Monday'), p('ship on <strong>Monday</strong>'), p('ship on'), p('ship on')],
    [p('<em>ship</em> on Monday'), p('ship on Monday'), p('<em>ships</em> on <u>Friday</u>'), p('ships on <u>Friday</u>')],
    [p('tea &amp; cake'), p('tea <u>&amp; cake</u>'), p('<em>tea</em> &amp; cake'), p('<em>tea</em> <u>&amp; cake</u>')],
    [p('one\ntwo'), centered('one\ntwo'), p('one!\nnew\nthree'), centered('one!\nnew\nthree')],
    [p('a b\nc d'), p('<u>a b</u>\nc d e'), p('a x\nc d'), p('<u>a x</u>\nc d e')],
  ]) {
    for (const result of [mergeText(base, styled, worded, html), mergeText(base, worded, styled, html)])
      assert.deepEqual(result, { text: both, hasConflict: false, lost: '' })
  }
})

await test('a link that loses a conflict is handed back with its address', () => {
  const link = (address: string, text: string) => `<a target="_blank" href="${address}">${text}</a>`
  const address = 'https://example.com/?a=1&amp;b=2'
  for (const [mine, theirs, lost] of [
    [`Read ${link(address, 'our plan')} first`, 'Read the news', 'Read our plan (https://example.com/?a=1&b=2) first'],
    [`Read ${link(address, 'the')} plan`, 'Read plan', 'Read the (https://example.com/?a=1&b=2) plan'],
    [`Read ${link(address, 'the')} plan`, `Read ${link('/other', 'the')} plan`, 'Read the (https://example.com/?a=1&b=2) plan'],
    [`Read ${link('https://example.com', 'https://example.com')}`, 'Read the news', 'Read https://example.com'],
  ]) {
    assert.deepEqual(mergeText(p('Read the plan'), p(mine), p(theirs), html), { text: p(theirs), hasConflict: true, lost })
  }
})

await test('only added words and signs are new', () => {
  const isNew = (next: string) => hasNewWords('Call the vendor', next)
  assert.deepEqual(['Call the vendors', 'Call the vendor 👍', 'Call a vendor'].map(isNew), [true, true, true])
  assert.deepEqual(['Call the vendor ', 'Call vendor', ''].map(isNew), [false, false, false])
})

await test('a caret stays at its word', () => {
  for (const [old, next] of [
    ['a mid| z', 'a new mid| z end'],
    ['a b|', 'a b| c'],
    ['Minuts|', 'Minutes|'],
    ['a b| c d', 'b| d'],
    ['one t|wo', '|'],
  ]) {
    assert.equal(mapCaret(old.replace('|', ''), next.replace('|', ''), old.indexOf('|')), next.indexOf('|'), old)
  }
})

await test('any merge has valid markup, and every new word is kept or reported', () => {
  for (let seed = 0; seed < 2000; seed++) {
    const random = new Random(seed)
    const styled = (word: string) =>
      random.pick([word, word, `<em>${word}</em>`, `<strong><u>${word}</u></strong>`, `${word}</p><p>${word}x`])!
    const base = Array.from({ length: random.below(8) }, (_, n) => styled(`w${n}`))
    function edited(side: string) {
      const words = [...base]
      for (let n = random.below(3); n >= 0; n--)
        words.splice(random.below(words.length + 1), random.below(3), ...(random.oneIn(4) ? [] : [styled(`${side}${n}`)]))
      return `<p>${words.join(' ')}</p>`
    }
    const [mine, theirs] = [edited('mine'), edited('theirs')]
    const { text, lost } = mergeText(p(base.join(' ')), mine, theirs, html)
    assert.match(text.replaceAll(/<em>[^<]*<\/em>|<strong><u>[^<]*<\/u><\/strong>/g, ''), /^(<p>[^<]*<\/p>)+$/, `seed ${seed}`)
    for (const word of wordsOf(theirs, true).match(/theirs\d/g) ?? []) assert.ok(text.includes(word), `seed ${seed} loses ${word}`)
    for (const word of wordsOf(mine, true).match(/mine\d/g) ?? []) assert.ok((text + lost).includes(word), `seed ${seed} loses ${word}`)
  }
})
