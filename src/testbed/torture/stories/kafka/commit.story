# n1 gets two commits, and must remember each. Then n0 is asked too.
workload kafka
nodes 2
latency 10
1000 send n1 11
1300 send n1 12
1600 send n1 13
2000 commit n1 1
3000 committed n1
3500 commit n1 2
4500 committed n1
5500 committed n0
15500 end
expect all
