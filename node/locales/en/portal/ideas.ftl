### Citizens' ideas.

portal-ideas-map = Map of the listed ideas
portal-ideas-title = Ideas for the town
portal-ideas-propose = Propose an idea
portal-ideas-none = There are no ideas here yet.
portal-ideas-more = More ideas
portal-ideas-search = Word or street
portal-ideas-status = Status
# In the menu of statuses.
portal-ideas-any-status = All
portal-ideas-vote-link = Vote: { $round }
portal-ideas-result-link = Result: { $round }
portal-idea-money = { $amount } { $currency }
portal-idea-supporters = { $needed ->
    [one] { $count } of { $needed } supporter
   *[other] { $count } of { $needed } supporters
}
portal-proposal-length = Write a title of at most { $title } characters, and a text of at most { $text }.
portal-proposal-too-many = The town has more ideas than it can handle now. Please keep your text, and try another day.
portal-proposal-title = Title
portal-proposal-text = What should the town do, where, and why?
portal-proposal-text-hint = At most { $most } characters, and no names, please. Our staff read it before it is public.
portal-proposal-address = E-mail, in case we have questions (optional)
portal-proposal-privacy = It is never public. We erase it after a year, and you can erase it sooner.
portal-proposal-send = Send the idea
portal-idea-untitled = Your idea
portal-idea-number = Idea { $id }
portal-idea-answer = The town's answer
portal-idea-cost = Cost: { $cost }
portal-idea-all = All ideas
portal-idea-new = Thank you. It is public when we have read it.
# "Enough" means enough supporters. $until and $due are days.
portal-idea-needs-support = The town answers if it has enough by { $until }.
portal-idea-answer-overdue = Our answer was due on { $due }. We are sorry.
portal-idea-answer-due = The town answers by { $due }.
portal-idea-ready = It can be on the ballot of a coming round.
portal-idea-work = The work
portal-idea-step-planned = Planned for { $day }
portal-idea-own-link = Save the address of this page to follow your idea, and keep it to yourself. We cannot send it again.
portal-idea-share = To share: { $link }
portal-idea-erase-address = Erase my e-mail address
portal-idea-withdraw = Withdraw the idea
portal-idea-withdraw-confirm = Withdraw and erase it for good
portal-idea-answered = The town has answered already.
portal-support-given = You support this idea.
portal-support = Support this idea
portal-support-privacy = Each person may support it once. We do not ask who you are; a cookie remembers your support for a year.
portal-support-ended = This idea no longer gathers support.
