package search

import (
	"strings"
	"testing"
)

func TestWordsAreFoundAsTyped(t *testing.T) {
	for stored, typed := range map[string]string{
		"Café": "cafe", "Việt": "VIET", "Łódź": "lodz", "Søren": "soren", "cœur": "coeur", "GRÖẞE": "grosse", "İzmir ılık": "izmir ilik",
		"it’s": "it's", "geht´s": "geht's", "„so“": `"so"`, "9–5": "9-5", "wait…": "wait...", "½": "1/2", "ﬁle": "file",
		"ＵＸ　１": "ux 1", "ｶﾞｲﾄﾞ": "ガイド", "Всё": "все", "Οδός": "ΟΔΟΣ", "أَحْـمَد": "احمد", "שָׁלוֹם": "שלום",
		"road\u00admap": "roadmap", "❤\ufe0f": "❤", "a\u00a0\n b": "A B",
	} {
		if folded(stored) != folded(typed) {
			t.Errorf("%q is read as %q, but %q as %q", stored, folded(stored), typed, folded(typed))
		}
	}
}

func TestOtherWordsAreNotFound(t *testing.T) {
	for stored, typed := range map[string]string{"バス": "ハ", "한": "하", "мой": "мои", "कुल": "कल", "ป่า": "ปา", "a≠b": "="} {
		if strings.Contains(folded(stored), folded(typed)) {
			t.Errorf("%q finds %q", typed, stored)
		}
	}
}

func TestWrappingSplitsNoWord(t *testing.T) {
	if got := folded(visible("<p>確<br>\u200b認<br>one <br><span>\u200btwo</span></p>")); got != "確認 one two" {
		t.Errorf("the text is %q", got)
	}
}
