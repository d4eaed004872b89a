### Votes on ideas, and their results. Amounts of money include their currency.

portal-vote-title = Vote on ideas
portal-vote-none = There is no vote at the moment.
portal-vote-planned = Not open yet
# $end is a moment, such as "today at 12:00".
portal-vote-open-until = Open until { $end }
portal-vote-open = Open for votes
portal-vote-counting = Being counted
portal-vote-counted = Result
portal-vote-cancelled = Cancelled
# With a space at which no line breaks.
portal-vote-money = { $amount }{ "\u00A0" }{ $currency }
portal-vote-login-failed = You were not logged in. Please try again.
portal-vote-not-on-list = You are not on the list of voters. Use your code if you have one, or contact the town.
portal-ballot-empty = Choose at least one of the ideas on this ballot.
portal-ballot-unconfirmed = We could not confirm your vote. Send it again in a minute, or later if that fails too: it counts only once.
portal-vote-code-invalid = That code is not valid in this vote. Check it, and type it again.
portal-ballot-received = Thank you. Your vote is in the ballot box.
portal-ballot-voted-before = You have already voted. Your first ballot counts, and cannot be changed.
portal-ballot-closed = This vote is not open, and takes no ballots now.
portal-ballot-codes-changed = This vote takes no ballots now, because its codes were changed after it began. Please contact the town.
portal-ballot-box-full = Your vote was not stored, because the ballot box is full. Please contact the town.
portal-ballot-result-link = The result, after the count
portal-vote-invitation = Help decide how { $budget } are spent. You can vote once, and your vote is secret.
portal-vote-login = Log in to vote
portal-vote-code = Your printed code
portal-vote-show-ballot = Show my ballot
portal-vote-no-codes = The town has not issued codes for this vote yet.
portal-vote-ideas = On the ballot
portal-ballot-task = Choose all the ideas that you want
portal-ballot-hint = You need not add up the costs. Each voter has an equal share of the budget, and yours goes only to ideas that you choose.
portal-ballot-final = You cannot change your vote. After the count, all ballots are published without names.
portal-ballot-cast = Cast my vote
portal-result-cancelled = The town has cancelled this vote.
portal-result-planned = Voting has not begun.
portal-result-pending = The result will be here after the count.
portal-result-vote-link = To the vote
portal-result-funded = Funded, in the order chosen
portal-result-not-funded = Not funded
portal-result-spent = { $spent } of { $budget } go to ideas
portal-result-satisfied = Voters who got at least one of their ideas: { $satisfied } of { $voters }.
portal-result-recount = Count it yourself
portal-result-file = The file has all ballots without names, in Pabulib's format: { $command }
portal-result-download = Download the ballots
portal-result-unspent = The count leaves { $left } unspent.
portal-result-unspent-reason = That would cover an idea that lost, but an idea can only be paid from the shares of its own voters.
portal-result-method-title = How Equal Shares counts
portal-result-share = Each voter got { $share } of the budget.
portal-result-share-raised = Since not everybody could spend theirs, all shares were raised to { $purse }.
portal-result-share-limit = With higher shares, the winners would cost more than the budget.
portal-result-method = An idea wins if its voters can pay for it together. The idea with the most voters who still have money goes first.
portal-result-votes = { $votes ->
    [one] { $votes } vote · costs { $cost }
   *[other] { $votes } votes · costs { $cost }
}
portal-result-no-votes = Nobody voted for it.
portal-result-won = Its voters had { $funds }, which was enough. Each paid { $price }.
portal-result-won-unevenly = Its voters had { $funds }, which was enough. Each paid { $price }, or what they had left.
# $other is the title of an idea.
portal-result-lost-to-others = Its voters had { $funds } left, which was too little. They had paid for other ideas of theirs, most for “{ $other }”.
portal-result-lost = It had too few votes for its cost: its voters had { $funds } together.
portal-result-lost-ballots = Some votes are not in this result. Confirmed ballots that were lost before the count: { $ballots }.
portal-result-lost-boxes = Some votes are not in this result. Ballot boxes that were lost before the count: { $boxes }.
portal-result-restored = The town's system was restored from a backup. Ballots that were cast from { $from } to { $until } may be lost.
portal-result-before-restore = This result was counted and published before the town's system was restored from a backup. It stands, because the ballots cannot be opened again.
