"""Authorization of requests. Each request passes here before its handler runs, and each response afterwards.

Handlers know nothing of ACLs. What a client may not use is removed from its request, and added to the response with an
authorization error; what it may not see is removed from the response.
"""
