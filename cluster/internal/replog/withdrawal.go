package replog

// withdrawalMark is what a [Withdrawal] has in place of a session.
const withdrawalMark = "withdrawn"

// Withdrawal tells the owner that nobody waits for the document of a query any more, so that it can end a search.
// It changes no room and loads none. It follows the query in the log.
func Withdrawal(query *Item) Item {
	return Item{Kind: ItemPeek, Room: query.Room, Session: withdrawalMark, QueryID: query.QueryID, Urgent: query.Urgent}
}

func (it *Item) isWithdrawal() bool { return it.Kind == ItemPeek && it.Session == withdrawalMark }

// withdraw answers a Withdrawal at once, since the room's waiting items may wait for that very search. If the query
// is among them, it is marked instead, and the answer follows it.
func (rep *Replica) withdraw(id ID, edge string, it *Item) []Output {
	if r := rep.Awaited[it.Room]; r != nil {
		for _, x := range r.items {
			if x.batch.Edge == edge && x.item.QueryID == it.QueryID {
				x.item.withdrawn = true
				return nil
			}
		}
	}
	return withdrawnReply(id, edge, it)
}

func withdrawnReply(id ID, edge string, it *Item) []Output {
	return []Output{{ID: id, Edge: edge, Room: it.Room, Reply: &Reply{QueryID: it.QueryID, Withdrawn: true}}}
}
